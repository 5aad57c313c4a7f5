/** A history file in the diagrams of a run's page. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Finding } from '../../../../core/index.ts';
import { buildProofScene, readExplanation, type Scene, sceneOf } from '../../../story/explanation.ts';
import type { OperationRows } from '../../../story/run.ts';
import { operationRolesByRow } from '../../../story/story.ts';
import { formatCount, plural, readable } from '../../../words/index.ts';
import { Diagram } from '../finding/diagram.tsx';
import { OperationsTable } from '../finding/operations-table.tsx';
import { Contradiction } from '../finding/views/linearizability.tsx';

const ROWS_PER_PAGE = 25;
const ALL_KEYS = -1;

/** The operations that contradict each other, and the longest order before them. */
export function FindingPicture({ rows, finding }: { readonly rows: OperationRows; readonly finding: Finding }): VNode | null {
  const order = sceneOf(rows, finding);
  const proof = buildProofScene(rows, finding, operationRolesByRow(rows, finding));
  const scene = proof ?? order;
  if (scene === undefined) return null;
  return (
    <>
      <Diagram run={rows} scene={scene} />
      <div class="scroll">
        <OperationsTable run={rows} scene={scene} />
      </div>
      <Contradiction run={rows} finding={finding} order={order} proof={proof} />
    </>
  );
}

interface HistoryPictureProps {
  readonly rows: OperationRows;
  readonly findings: readonly Finding[];
  /** The operations at the start that the page holds, and all of the file. */
  readonly leadingCount: number;
  readonly totalCount: number;
}

/** The operations of one key or of all, a page at a time. It opens at the wrong answer of the first finding. */
export function HistoryPicture({ rows, findings, leadingCount, totalCount }: HistoryPictureProps): VNode {
  const { operations } = rows.data;
  const wrong = findings.flatMap((finding) => readExplanation(rows, finding)?.stuck ?? []).filter((row) => row < leadingCount);
  const [firstWrong = -1] = wrong;
  const [key, setKey] = useState(operations.key[firstWrong] ?? ALL_KEYS);
  const selected = useMemo(() => {
    const all = Array.from({ length: leadingCount }, (_, row) => row);
    return key === ALL_KEYS ? all : all.filter((row) => operations.key[row] === key);
  }, [operations, leadingCount, key]);
  const [from, setFrom] = useState(Math.max(0, selected.indexOf(firstWrong) - Math.floor(ROWS_PER_PAGE / 2)));
  const to = Math.min(from + ROWS_PER_PAGE, selected.length);
  const scene: Scene = {
    rows: selected.slice(from, to).map((row) => ({ row, part: wrong.includes(row) ? 'stuck' : 'other' })),
    before: 0,
    ordered: false,
    states: [],
  };
  const selectKey = (index: number): void => {
    setKey(index);
    setFrom(0);
  };
  return (
    <section class="whole-history">
      <div class="heading">
        <h2>The history</h2>
        {operations.keys.length < 2 ? null : (
          <select aria-label="Key" value={key} onChange={(event) => selectKey(Number(event.currentTarget.value))}>
            <option value={ALL_KEYS}>all keys</option>
            {operations.keys.map((name, index) => (
              <option key={name} value={index}>
                {readable(name)}
              </option>
            ))}
          </select>
        )}
        <span class="window">
          {formatCount(Math.min(from + 1, to))} to {formatCount(to)} of {plural(selected.length, 'operation')}
        </span>
        <button type="button" disabled={from === 0} onClick={() => setFrom(Math.max(0, from - ROWS_PER_PAGE))}>
          earlier
        </button>
        <button type="button" disabled={to === selected.length} onClick={() => setFrom(to)}>
          later
        </button>
      </div>
      <div class="panel">
        <Diagram run={rows} scene={scene} />
        <p class="caption">
          A bar runs from a call to its answer. Lengths show the order of events, not their times.
          {leadingCount < totalCount
            ? ` Only the first ${formatCount(leadingCount)} of ${formatCount(totalCount)} operations are here.`
            : ''}
        </p>
      </div>
    </section>
  );
}
