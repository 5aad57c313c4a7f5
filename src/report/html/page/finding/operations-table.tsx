import { Fragment, type VNode } from 'preact';
import type { Scene, SceneRow } from '../../../story/explanation.ts';
import { describeAttempts, type OperationRows } from '../../../story/run.ts';
import { brief, formatCount } from '../../../words/index.ts';
import { describeSkipped, TEXT_CHARS_MAX } from './diagram.tsx';

/** The operations of the diagram as a table, for reading and copying. */
export function OperationsTable({
  run,
  scene,
  pin,
}: {
  readonly run: OperationRows;
  readonly scene: Scene;
  readonly pin?: RowProps['pin'];
}): VNode {
  return (
    <table class="operations">
      <thead>
        <tr>
          {scene.ordered ? <th scope="col">order</th> : null}
          <th scope="col">client</th>
          <th scope="col">call</th>
          <th scope="col">nodes asked</th>
          <th scope="col" class="number">
            from
          </th>
          <th scope="col" class="number">
            to
          </th>
          <th scope="col">answer</th>
          <th scope="col">{scene.ordered ? 'state after' : 'role'}</th>
        </tr>
      </thead>
      <tbody>
        {scene.before === 0 ? null : (
          <tr class="dim">
            <td colSpan={8}>{formatCount(scene.before)} more before these, all explained</td>
          </tr>
        )}
        {scene.rows.map((item) => (
          <Fragment key={item.row}>
            {item.skipped === undefined ? null : (
              <tr class="dim">
                <td colSpan={8}>{describeSkipped(item.skipped)}</td>
              </tr>
            )}
            <Row run={run} item={item} ordered={scene.ordered} pin={pin} />
          </Fragment>
        ))}
      </tbody>
    </table>
  );
}

interface RowProps {
  readonly run: OperationRows;
  readonly item: SceneRow;
  readonly ordered: boolean;
  /** Undefined on a page without a timeline. */
  readonly pin: ((row: number) => void) | undefined;
}

function Row({ run, item, ordered, pin }: RowProps): VNode {
  const operation = run.describe(item.row);
  return (
    <tr class={item.part}>
      {ordered ? <td>{item.position === undefined ? '' : formatCount(item.position)}</td> : null}
      <td>
        {pin === undefined ? (
          operation.client
        ) : (
          <button type="button" class="link" onClick={() => pin(item.row)}>
            {operation.client}
          </button>
        )}
      </td>
      <td>
        <code title={operation.call}>{brief(operation.call, TEXT_CHARS_MAX)}</code>
      </td>
      <td>{describeAttempts(operation)}</td>
      <td class="number">{run.formatMoment(run.startMs(item.row))}</td>
      <td class="number">{operation.outcome === 'open' ? 'never' : run.formatMoment(run.endMs(item.row))}</td>
      <td>
        <code title={operation.result}>{brief(operation.result, TEXT_CHARS_MAX)}</code>
      </td>
      <td>
        {item.part === 'placed' ? (
          <code title={item.state ?? ''}>{brief(item.state ?? '', TEXT_CHARS_MAX)}</code>
        ) : item.part === 'stuck' ? (
          ordered ? (
            'cannot be placed'
          ) : (
            (item.note ?? 'named by the finding')
          )
        ) : (
          (item.note ?? '')
        )}
      </td>
    </tr>
  );
}
