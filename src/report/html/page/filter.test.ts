import { expect, it } from 'vitest';
import { collectReport } from '../../data/index.ts';
import { openRun } from '../../story/run.ts';
import { makeRun } from '../../test-support/runs/index.ts';
import { filterHelp, filterOf } from './filter.ts';

const run = openRun(collectReport(makeRun({ operationCount: 2000, outcome: 'pass' })));
const operations = Array.from({ length: 2000 }, (_, row) => run.describe(row));

function rowsOf(text: string): number[] {
  const filter = filterOf(run, text);
  const rows = filter === undefined ? [] : [...filter.rows.keys()].filter((row) => filter.rows[row] === 1);
  expect(rows).toHaveLength(filter?.count ?? 0);
  return rows;
}

const rowsWhere = (matches: (row: number) => boolean) => [...operations.keys()].filter(matches);

it('finds operations by outcome, call, node, key, client and error', () => {
  expect(rowsOf('s:fail')).toEqual(rowsWhere((row) => operations[row]?.outcome === 'fail'));
  expect(rowsOf('s:fail').length).toBeGreaterThan(0);
  expect(rowsOf('f:read')).toEqual(rowsWhere((row) => operations[row]?.f === 'get'));
  expect(rowsOf('n:n3')).toEqual(rowsWhere((row) => operations[row]?.node === 'n3'));
  expect(rowsOf('k:7')).toEqual(rowsWhere((row) => operations[row]?.key === 'k7'));
  expect(rowsOf('c:4')).toEqual(rowsWhere((row) => run.lane(row) === 4));
  expect(rowsOf('e:time')).toEqual(rowsWhere((row) => operations[row]?.error === 'timeout'));
  expect(rowsOf('d:>20')).toEqual(rowsWhere((row) => run.endMs(row) - run.startMs(row) > 20));
  expect(rowsOf('v:c3.1')).toEqual(rowsWhere((row) => `${operations[row]?.argument ?? ''} ${operations[row]?.result}`.includes('c3.1')));
});

it('matches one term of each letter, and no negated term', () => {
  expect(rowsOf('s:fail s:info')).toEqual(rowsWhere((row) => ['fail', 'info'].includes(operations[row]?.outcome ?? '')));
  expect(rowsOf('s:fail f:read n:n3')).toEqual(
    rowsWhere((row) => operations[row]?.outcome === 'fail' && operations[row]?.f === 'get' && operations[row]?.node === 'n3'),
  );
  expect(rowsOf('!s:ok !k:7')).toEqual(rowsWhere((row) => operations[row]?.outcome !== 'ok' && operations[row]?.key !== 'k7'));
});

it('reports unknown terms, and shows everything without a term', () => {
  expect(filterOf(run, '  ')).toBeUndefined();
  expect(filterOf(run, 'x:1 s:what d:much')?.unknown).toEqual(['x:1', 's:what', 'd:much']);
  expect(filterOf(run, 'x:1')?.count).toBe(2000);
  expect(filterOf(run, '"no such thing"')?.count).toBe(0);
});

it('understands everything that its help lists', () => {
  for (const [term] of filterHelp) expect(filterOf(run, term)?.unknown, term).toEqual([]);
});
