/** How fast planted bugs are found, as a table for a terminal and in Markdown. */
import type { BugResult, BugSearch, BugTable, MeasuredBug } from '../core/index.ts';
import { escapeMarkdown } from './markdown.ts';
import { colorsOf, type TerminalOptions } from './terminal/progress.ts';
import { describeSearch, describeSearchFurther, describeSearchTime, describeSeeds, groupBy, nameSearch, readable } from './words/index.ts';

/** The table for a terminal, followed by a summary of each search. */
export function formatBugs(table: BugTable, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const columns = bugTableColumns(table);
  const rows = [
    ['bug', ...columns.map(({ title }) => title)],
    ...table.bugs.flatMap((bug) => cellsOf(bug, columns, table).map((cells, i) => [i === 0 ? bug.name : '', ...cells])),
  ].map((row) => row.map((cell) => readable(cell)));
  const widthOf = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const widths = ['bug', ...columns].map((_, column) => widthOf(column));
  const lines = rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd());
  const summaries = table.searches.flatMap((search, i) => [
    '',
    colors.bold(`${prefixOf(search, table)}${describeSearch(table, i)}`),
    describeSearchFurther(table, i),
  ]);
  return `${[...lines, ...summaries].join('\n')}\n`;
}

/** The same as Markdown. The bugs of our systems are links to their description, for a page in the root of Faultline's repository. */
export function renderBugsMarkdown(table: BugTable): string {
  const columns = bugTableColumns(table);
  const heading = ['bug', 'what is wrong', ...columns.map(({ title }) => title)];
  const systems = [...groupBy(table.bugs, ({ system }) => system)];
  const rowsOf = (bug: MeasuredBug): string[][] => {
    const name = bug.system.includes('/') ? `\`${bug.name}\`` : `[\`${bug.name}\`](docs/reference/bugs.md#${bug.name})`;
    return cellsOf(bug, columns, table).map((cells, i) => [
      ...(i === 0 ? [name, escapeMarkdown(bug.description)] : ['', '']),
      ...cells.map(escapeMarkdown),
    ]);
  };
  const parts = [
    ...table.searches.map((search, i) => `${prefixOf(search, table)}${describeSearch(table, i)}. ${describeSearchFurther(table, i)}`),
    ...systems.flatMap(([system, bugs]) => [
      ...(systems.length === 1 ? [] : [`In \`${system}\`:`]),
      [heading, heading.map(() => '---'), ...bugs.flatMap(rowsOf)].map((row) => `| ${row.join(' | ')} |`).join('\n'),
    ]),
  ];
  return `${parts.join('\n\n')}\n`;
}

function prefixOf(search: BugSearch, { searches }: BugTable): string {
  return searches.length === 1 ? '' : `${nameSearch(search)}: `;
}

interface Column {
  readonly title: string;
  readonly cell: (result: BugResult, search: BugSearch) => string;
}

/** The columns after the name of the bug. */
function bugTableColumns(table: BugTable): Column[] {
  const hasTrials = table.bugs.some(({ results }) => results.some(({ trials }) => trials > 1));
  return [
    ...(table.searches.length === 1 ? [] : [{ title: 'search', cell: (_: BugResult, search: BugSearch) => nameSearch(search) }]),
    ...(hasTrials ? [{ title: 'found', cell: ({ found, trials }: BugResult) => `${found} of ${trials}` }] : []),
    { title: 'seeds', cell: (result) => describeSeeds(result, table) },
    { title: 'time', cell: describeSearchTime },
    { title: 'first found by', cell: ({ first }) => (first === undefined ? '' : `${first.checker}/${first.rule}`) },
    { title: 'before clients noticed', cell: ({ first }) => (first === undefined ? '' : first.unnoticed ? 'yes' : 'no') },
  ];
}

/** The cells of each search for this bug. */
function cellsOf({ results }: MeasuredBug, columns: readonly Column[], { searches }: BugTable): string[][] {
  return searches.flatMap((search, i) => {
    const result = results[i];
    return result === undefined ? [] : [columns.map(({ cell }) => cell(result, search))];
  });
}
