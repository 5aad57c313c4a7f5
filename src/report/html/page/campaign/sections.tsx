import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { GateResult, GateState } from '../../../../core/index.ts';
import type { CampaignPage, ControlRow, EntryRow, FindingGroup, MatrixGrid } from '../../../campaign/page-data.ts';
import { formatCount, nameLimit, plural, readable, renewCommands, runStates, spaced } from '../../../words/index.ts';
import { Banner, goTo, Panel } from '../parts/frame.tsx';
import { OverviewList } from '../parts/overview.tsx';
import { Prose } from '../parts/prose.tsx';
import { Commands } from '../parts/tree.tsx';
import type { RunSelection } from './selection.ts';
import { RunLink, State, signOf, stateName } from './state-sign.tsx';

/** Filters the table of runs and moves there. */
export type SelectRuns = (what: Partial<RunSelection>) => void;

/** The top of the page: the outcome, the number of runs by outcome, and the runs that are missing. */
export function Outcome({ page, selectRuns }: { readonly page: CampaignPage; readonly selectRuns: SelectRuns }): VNode {
  const { outcome, word, headline, lede, missing, counts, runCount, part } = page;
  return (
    <Banner tone={word === 'skipped' ? word : outcome} word={word} headline={readable(headline)}>
      {part === undefined ? null : (
        <p class="lede">
          Run with <code>{readable(part)}</code>: these options select a part of the suite or change it, so the page does not cover all of
          it.
        </p>
      )}
      {lede.map((sentence) => (
        <p key={sentence} class="lede">
          {readable(sentence)}
        </p>
      ))}
      <OverviewList rows={page.overview} />
      <ul class="chips" aria-label="Runs by outcome">
        <li>{plural(runCount, 'run')}</li>
        {runStates
          .filter((state) => counts[state] > 0)
          .map((state) => (
            <li key={state}>
              <button type="button" onClick={() => selectRuns({ state })}>
                <span class={`sign ${state}`} aria-hidden="true">
                  {signOf(state)}
                </span>
                {formatCount(counts[state])} {stateName(state)}
              </button>
            </li>
          ))}
        {page.groups.length === 0 ? null : (
          <li>
            <button type="button" onClick={() => goTo('found')}>
              What was found ↓
            </button>
          </li>
        )}
      </ul>
      {missing.length === 0 ? null : (
        <>
          <h2>Not run, or not checked</h2>
          <ul class="missing">
            {missing.map((sentence) => (
              <li key={sentence}>
                <Prose text={sentence} />
              </li>
            ))}
          </ul>
        </>
      )}
    </Banner>
  );
}

/** Further groups are shown only on request. */
const SHOWN_MAX = 12;
/** Longer texts are folded. */
const UNFOLDED_CHARS_MAX = 700;
const UNFOLDED_LINES_MAX = 8;

/** Each different finding once: how often and in which seed it was first found, and the command that repeats it. */
export function Groups({ page, selectRuns }: { readonly page: CampaignPage; readonly selectRuns: SelectRuns }): VNode | null {
  const [showsAll, setShowsAll] = useState(false);
  const { groups, runCount } = page;
  if (groups.length === 0) return null;
  const shown = showsAll ? groups : groups.slice(0, SHOWN_MAX);
  return (
    <section aria-labelledby="found">
      <h2 id="found">What was found</h2>
      <ol class="groups">
        {shown.map((group, i) => (
          <li key={`${group.state} ${group.title} ${group.first.seed}`} class={`panel group ${group.state}`}>
            <Group group={group} runCount={runCount} number={i} selectRuns={selectRuns} />
          </li>
        ))}
      </ol>
      {shown.length === groups.length ? null : (
        <p class="more">
          <button type="button" onClick={() => setShowsAll(true)}>
            Show {formatCount(groups.length - shown.length)} more
          </button>
        </p>
      )}
    </section>
  );
}

/** Folds a long text. All its lines are kept. */
function FoldableText({ text }: { readonly text: string }): VNode | null {
  if (text === '') return null;
  const paragraph = <p class="reason">{readable(text, { lines: true })}</p>;
  if (text.length <= UNFOLDED_CHARS_MAX && text.split('\n').length <= UNFOLDED_LINES_MAX) return paragraph;
  return (
    <details>
      <summary>In full</summary>
      {paragraph}
    </details>
  );
}

interface GroupProps {
  readonly group: FindingGroup;
  readonly runCount: number;
  readonly number: number;
  readonly selectRuns: SelectRuns;
}

function Group({ group, runCount, number, selectRuns }: GroupProps): VNode {
  const { state, title, when, scenarios, example, checkerMessage, steps, log, later, count, first, entries } = group;
  const names = entries.filter((name) => name !== '').map((name) => readable(name));
  const among =
    names.length === 0 ? '' : names.length > 3 ? `, of ${plural(names.length, 'entry', 'entries')}` : `, of ${names.join(', ')}`;
  const found = state === 'violation' || state === 'expected' ? 'found in' : '';
  return (
    <>
      <div class="heading">
        <State state={state} />
        <h3>{readable(title)}</h3>
      </div>
      <p>
        {found} {formatCount(count)} of {plural(runCount, 'run')}
        {among}, first <RunLink row={first} text={`seed ${first.seed}${first.repeat ?? ''}`} />{' '}
        {count === 1 ? null : (
          <button type="button" onClick={() => selectRuns({ group: number })}>
            Show these {formatCount(count)} runs
          </button>
        )}
      </p>
      {when === undefined ? null : <p>In that run it happened {when}.</p>}
      {scenarios.map(({ name, description }, i) => (
        <details key={name}>
          <summary>
            {i === 0 ? 'Scenario' : 'or'} <b>{readable(name)}</b>
          </summary>
          <p class="reason">
            <Prose text={description} />
          </p>
        </details>
      ))}
      <FoldableText text={example} />
      <Steps steps={steps} />
      {checkerMessage === undefined ? null : (
        <details>
          <summary>The checker's message</summary>
          <p class="reason">{readable(checkerMessage, { lines: true })}</p>
        </details>
      )}
      {log === '' ? null : (
        <details open={state === 'broken'}>
          <summary>The last lines of the nodes that failed</summary>
          <pre class="log">{readable(log, { lines: true })}</pre>
        </details>
      )}
      {later.length === 0 ? null : (
        <details>
          <summary>Possible consequences: {plural(later.length, 'kind')}</summary>
          <ul class="missing">
            {later.map((text) => (
              <li key={text}>{readable(text)}</li>
            ))}
          </ul>
        </details>
      )}
      <Commands commands={group.commands} />
    </>
  );
}

function Steps({ steps }: Pick<FindingGroup, 'steps'>): VNode | null {
  if (steps.length === 0) return null;
  return (
    <ol class="facts" aria-label="What clients saw">
      {steps.map((step, i) => (
        <li key={i} class={typeof step === 'string' ? '' : 'unnumbered'}>
          {readable(typeof step === 'string' ? step : step.unnumbered)}
        </li>
      ))}
    </ol>
  );
}

const gateSigns: Readonly<Record<GateState, string>> = { met: '✓', failed: '✗', unmeasured: '?', deferred: '–' };
const limitStates: Readonly<Record<GateState, string>> = {
  met: 'holds',
  failed: 'does not hold',
  unmeasured: 'not measured',
  deferred: 'checked by merge',
};
const gateTones: Readonly<Record<GateState, string>> = { met: 'valid', failed: 'invalid', unmeasured: 'unknown', deferred: 'dim' };
/** In this order, limits that do not hold come first. */
const gateOrder: readonly GateState[] = ['failed', 'unmeasured', 'deferred', 'met'];

/** The limits of the suite other than expected violations, each with its measured and allowed value. Limits that do not hold come first. */
export function Gate({ gate }: { readonly gate: readonly GateResult[] }): VNode | null {
  // Controls have a table of their own.
  const limits = gate
    .filter(({ limit }) => limit !== 'expected-violation')
    .sort((a, b) => gateOrder.indexOf(a.state) - gateOrder.indexOf(b.state));
  if (limits.length === 0) return null;
  return (
    <section aria-labelledby="gate">
      <h2 id="gate">The gate: measured against allowed</h2>
      <div class="panel wide limits">
        <table>
          <caption class="spoken">Limits of the gate</caption>
          <thead>
            <tr>
              <th scope="col">limit</th>
              <th scope="col">state</th>
              <th scope="col">measured</th>
              <th scope="col">allowed</th>
              <th scope="col">details</th>
            </tr>
          </thead>
          <tbody>
            {limits.map((result) => (
              <tr key={`${result.limit} ${result.entry ?? ''}`}>
                <th scope="row">{readable(nameLimit(result))}</th>
                <td class="state">
                  <span class={`verdict ${gateTones[result.state]}`}>
                    <span class="sign" aria-hidden="true">
                      {gateSigns[result.state]}
                    </span>
                    {result.renew === undefined ? limitStates[result.state] : 'old baseline'}
                  </span>
                </td>
                <td>{readable(result.measured)}</td>
                <td>{readable(result.allowed)}</td>
                <td class="reason">{readable(result.note ?? '')}</td>
              </tr>
            ))}
          </tbody>
        </table>
        <Commands commands={renewCommands(limits)} />
      </div>
    </section>
  );
}

const controlStates: Readonly<Record<GateState, string>> = {
  met: 'found',
  failed: 'not found',
  unmeasured: 'did not run',
  deferred: 'checked by merge',
};

/** Entries that are known to have a bug: if the tests no longer find it, they would not find other bugs either. */
export function Controls({ controls }: { readonly controls: readonly ControlRow[] }): VNode | null {
  if (controls.length === 0) return null;
  return (
    <Panel id="controls" title="Violations that the suite expects" isWide>
      <table>
        <caption class="spoken">Entries with an expected violation</caption>
        <thead>
          <tr>
            <th scope="col">entry</th>
            <th scope="col">state</th>
            <th scope="col">result</th>
          </tr>
        </thead>
        <tbody>
          {controls.map(({ entry, state, sentence }) => (
            <tr key={entry}>
              <th scope="row">{readable(entry)}</th>
              <td class={`verdict ${gateTones[state]}`}>
                <span class="sign" aria-hidden="true">
                  {gateSigns[state]}
                </span>
                {controlStates[state]}
              </td>
              <td>{readable(sentence)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  );
}

/** The entries of each matrix, arranged by their differences, so that failing combinations are easy to see. */
export function Grids({ grids, selectRuns }: { readonly grids: readonly MatrixGrid[]; readonly selectRuns: SelectRuns }): VNode | null {
  if (grids.length === 0) return null;
  return (
    <section aria-labelledby="matrix">
      <h2 id="matrix">The matrix</h2>
      {grids.map((grid) => (
        <div key={grid.name} class="panel wide grid">
          <table>
            <caption>{readable(grid.name)}</caption>
            <thead>
              <tr>
                <td />
                {grid.columns.map((column) => (
                  <th key={column} scope="col">
                    {readable(`${grid.columnKey} ${column}`)}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {grid.rows.map(({ name, cells }) => (
                <tr key={name}>
                  <th scope="row">{name === '' ? 'runs' : readable(name)}</th>
                  {cells.map((cell, i) => (
                    <td key={grid.columns[i]}>
                      {cell === null ? <span class="dim">none</span> : <Cell row={cell} selectRuns={selectRuns} />}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      ))}
    </section>
  );
}

function Cell({ row, selectRuns }: { readonly row: EntryRow; readonly selectRuns: SelectRuns }): VNode {
  const { name, ran, planned, counts, failedLimits } = row;
  if (ran === 0) return <span class="cell none">not run</span>;
  const state = runStates.find((each) => counts[each] > 0) ?? 'pass';
  const passes = state === 'pass' || state === 'expected';
  const tone = passes && failedLimits > 0 ? 'violation' : state;
  const text = [
    counts[state] === ran ? formatCount(ran) : `${formatCount(counts[state])} of ${formatCount(ran)}`,
    ...(planned !== undefined && planned > ran ? [`${formatCount(planned - ran)} not run`] : []),
    ...(failedLimits > 0 ? [`${plural(failedLimits, 'limit')} missed`] : []),
  ].join(', ');
  return (
    <button
      type="button"
      class={`cell ${tone}`}
      onClick={() => selectRuns({ text: `entry:"${readable(name)}"` })}
      aria-label={`${readable(name)}: ${stateName(state)} ${text}. Show these runs`}
    >
      <span class="sign" aria-hidden="true">
        {signOf(tone)}
      </span>
      {text}
    </button>
  );
}

/** The coverage of all runs together: without it a pass proves little. */
export function Coverage({ page }: { readonly page: CampaignPage }): VNode {
  const { coverage, unlisted } = page;
  const { ops, rules, measuredRuns, checkers } = coverage;
  return (
    <>
      <Panel id="faults" title="Faults over all runs" isWide>
        {coverage.faults.length === 0 ? <p class="none">No run had a fault planned.</p> : <FaultTable page={page} />}
      </Panel>
      {page.sometimes === undefined ? null : (
        <Panel id="sometimes" title="Sometimes assertions">
          <p class="reason">Number of runs that reached each assertion:</p>
          <ul class="counts">
            {page.sometimes.map(({ name, runs }) => (
              <li key={name}>
                {readable(name)} <b>{runs === 0 ? 'never' : formatCount(runs)}</b>
              </li>
            ))}
          </ul>
        </Panel>
      )}
      <div class={rules.length > 0 ? 'two' : ''}>
        {rules.length > 0 ? (
          <Panel id="rules" title="Rules checked">
            <p class="reason">Number of runs that checked each rule, out of {plural(measuredRuns, 'run')} with this data:</p>
            <ul class="counts">
              {rules.map(({ name, runs }) => (
                <li key={name}>
                  {readable(spaced(name))} <b>{formatCount(runs)}</b>
                </li>
              ))}
            </ul>
          </Panel>
        ) : null}
        <Panel id="checkers" title="Verdicts by checker" isWide>
          <table>
            <caption class="spoken">Number of runs by checker and verdict</caption>
            <thead>
              <tr>
                <th scope="col">checker</th>
                {['valid', 'invalid', 'unknown'].map((name) => (
                  <th key={name} scope="col" class="number">
                    {name}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {checkers.map(({ name, valid, invalid, unknown }) => (
                <tr key={name}>
                  <th scope="row">{readable(name)}</th>
                  <td class="number">{formatCount(valid)}</td>
                  <td class={`number ${invalid > 0 ? 'invalid' : ''}`}>{formatCount(invalid)}</td>
                  <td class={`number ${unknown > 0 ? 'unknown' : ''}`}>{formatCount(unknown)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Panel>
      </div>
      <p class="totals">
        {formatCount(ops.ok)} operations succeeded, {formatCount(ops.fail)} failed and {formatCount(ops.info)} ended unknown
        {unlisted > 0 ? ', in the runs that this page lists' : ''}.
      </p>
    </>
  );
}

function FaultTable({ page: { coverage } }: { readonly page: CampaignPage }): VNode {
  return (
    <table>
      <caption class="spoken">Faults by kind and state</caption>
      <thead>
        <tr>
          <th scope="col">kind</th>
          {['active', 'idle', 'merged', 'missing', 'runs that planned one'].map((name) => (
            <th key={name} scope="col" class="number">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {coverage.faults.map(({ kind, inForce, idle, merged, missing, seeds }) => (
          <tr key={kind}>
            <th scope="row">{readable(kind)}</th>
            <td class={`number ${inForce === 0 ? 'unknown' : ''}`}>{formatCount(inForce)}</td>
            <td class="number">{formatCount(idle)}</td>
            <td class="number">{formatCount(merged)}</td>
            <td class={`number ${missing > 0 ? 'invalid' : ''}`}>{formatCount(missing)}</td>
            <td class="number">{formatCount(seeds)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
