import type { ComponentChildren, VNode } from 'preact';

export interface Column<Row> {
  readonly title?: ComponentChildren;
  /** The class of its cells. Those of `entry` are the headers of their rows. */
  readonly kind?: 'entry' | 'number' | 'came' | 'reason';
  readonly order?: 'ascending' | 'descending' | undefined;
  readonly cell: (row: Row) => ComponentChildren;
}

interface TableProps<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly classOf?: (row: Row) => string;
  /** Shown instead of a table without rows. */
  readonly none?: string;
}

/** A table, with a header if a column has a title. */
export function Table<Row>({ rows, columns, classOf, none }: TableProps<Row>): VNode {
  if (rows.length === 0) return <p class="none">{none}</p>;
  const headers = columns.map(({ title, kind, order }) => (
    <th scope="col" class={kind} aria-sort={order}>
      {title}
    </th>
  ));
  return (
    <table>
      <thead>{columns.some(({ title }) => title !== undefined) && <tr>{headers}</tr>}</thead>
      <tbody>
        {rows.map((row) => (
          <tr class={classOf?.(row)}>{columns.map((column) => renderTableCell(row, column))}</tr>
        ))}
      </tbody>
    </table>
  );
}

function renderTableCell<Row>(row: Row, { kind, cell }: Column<Row>): VNode {
  return kind === 'entry' ? (
    <th scope="row" class={kind}>
      {cell(row)}
    </th>
  ) : (
    <td class={kind}>{cell(row)}</td>
  );
}

/** Says what a list leaves out, if it does. */
export function More({ count, children }: { readonly count: number; readonly children: ComponentChildren }): VNode | null {
  return count > 0 ? <p class="more">{children}</p> : null;
}

/** A checker's verdict. It has one of three colours, whatever the file contains. */
export function renderVerdictBadge(verdict = 'not run'): VNode {
  return <span class={`verdict ${verdict === 'valid' || verdict === 'invalid' ? verdict : 'unknown'}`}>{verdict}</span>;
}

export const quantiles = ['p50', 'p95', 'p99', 'max'] as const;
