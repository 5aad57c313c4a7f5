/** The page of planted bugs: how fast each one is found, by which checker, and what it is. */
import { render, type VNode } from 'preact';
import type { BugResult, BugSearch, BugTable, MeasuredBug } from '../../../../core/index.ts';
import {
  describeSearch,
  describeSearchFurther,
  describeSearchTime,
  describeSeeds,
  groupBy,
  nameSearch,
  readable,
} from '../../../words/index.ts';
import { Command } from '../parts/tree.tsx';
import { startPage } from '../start-page.ts';
import '../style.css';
import './style.css';

void startPage({
  decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as BugTable,
  show: (table, root) => {
    render(<App table={table} />, root);
    performance.mark('faultline-drawn');
  },
  command: 'faultline bugs run',
});

function App({ table }: { readonly table: BugTable }): VNode {
  const { searches, bugs, startedAt } = table;
  return (
    <>
      <header>
        <b>faultline</b>
        <span>planted bugs</span>
        <span class="right">{readable(startedAt.replace('T', ' ').replace(/\.\d+Z$/, ' UTC'))}</span>
      </header>
      <main>
        <div class="summaries">
          {searches.map((search, i) => (
            <section key={nameSearch(search)} class="outcome pass">
              <p class="word">{searches.length === 1 ? 'planted bugs' : nameSearch(search)}</p>
              <h1>{describeSearch(table, i)}</h1>
              <p class="lede">{describeSearchFurther(table, i)}</p>
            </section>
          ))}
        </div>
        {[...groupBy(bugs, ({ system }) => system)].map(([system, ofSystem]) => (
          <section key={system}>
            <h2>Bugs of {readable(system)}</h2>
            <div class="panel">
              <table class="bugs">
                <thead>
                  <tr>
                    <th scope="col">bug</th>
                    {searches.map((search) => (
                      <th key={nameSearch(search)} scope="col">
                        {nameSearch(search)}
                      </th>
                    ))}
                  </tr>
                </thead>
                <tbody>
                  {ofSystem.map((bug) => (
                    <Row key={bug.name} bug={bug} table={table} />
                  ))}
                </tbody>
              </table>
            </div>
          </section>
        ))}
      </main>
    </>
  );
}

function Row({ bug, table }: { readonly bug: MeasuredBug; readonly table: BugTable }): VNode {
  const { name, description, breaks, needs, source, results } = bug;
  const commands = results.flatMap(({ first }) => first?.reproduce ?? []);
  return (
    <tr id={name}>
      <th scope="row">
        <details>
          <summary>
            <code>{readable(name)}</code>
            <span>{readable(description)}</span>
          </summary>
          <dl>
            {breaks === undefined ? null : <Detail title="Breaks">{readable(breaks)}</Detail>}
            {needs === undefined ? null : <Detail title="Needs">{readable(needs)}</Detail>}
            {source === '' ? null : (
              <Detail title="From">
                <Source text={readable(source)} />
              </Detail>
            )}
          </dl>
          {commands.map((command) => (
            <Command key={command} text={readable(command)} />
          ))}
        </details>
      </th>
      {table.searches.map((search, i) => {
        const result = results[i];
        return <td key={nameSearch(search)}>{result === undefined ? null : <Result result={result} search={search} table={table} />}</td>;
      })}
    </tr>
  );
}

function Detail({ title, children }: { readonly title: string; readonly children: VNode | string }): VNode {
  return (
    <div>
      <dt>{title}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** Issues of GitHub become links: `etcd-io/etcd#741`. */
function Source({ text }: { readonly text: string }): VNode {
  const parts = text.split(/([\w.-]+\/[\w.-]+#\d+)/);
  return (
    <>
      {parts.map((part, i) =>
        i % 2 === 0 ? (
          part
        ) : (
          <a key={part} href={`https://github.com/${part.replace('#', '/issues/')}`}>
            {part}
          </a>
        ),
      )}
    </>
  );
}

interface ResultProps {
  readonly result: BugResult;
  readonly search: BugSearch;
  readonly table: BugTable;
}

function Result({ result, search, table }: ResultProps): VNode {
  const { trials, found, seeds, first } = result;
  const unit = seeds === undefined ? '' : seeds === 1 ? ' seed' : ' seeds';
  return (
    <>
      {table.searches.length === 1 ? null : <span class="search">{nameSearch(search)} </span>}
      <b class={found === 0 ? 'missed' : ''}>
        {describeSeeds(result, table)}
        {unit}
      </b>{' '}
      {describeSearchTime(result)}
      {trials > 1 ? ` (${found}/${trials} trials)` : ''}
      <div class="bar" aria-hidden="true">
        {trials === 0 ? null : (
          <div class={found === 0 ? 'missed' : ''} style={{ width: `${100 * barFraction(seeds ?? table.seedsMax, table.seedsMax)}%` }} />
        )}
      </div>
      {first === undefined ? null : (
        <span class="dim">
          {readable(first.checker)}: {readable(first.rule.replaceAll('-', ' '))}
          {first.unnoticed ? <span class="valid">, before clients noticed</span> : ''}
        </span>
      )}
    </>
  );
}

/** The length of a bar: each doubling of the number of seeds adds the same length. */
function barFraction(seeds: number, seedsMax: number): number {
  return Math.min(1, Math.log(1 + seeds) / Math.log(1 + seedsMax));
}
