import type { ComponentChildren, VNode } from 'preact';

interface TestRowProps {
  /** The class that gives the sign and the name their colour. */
  readonly tone: string;
  readonly sign: string;
  /** What the sign means, for those who cannot see it. */
  readonly outcome: string;
  readonly name: ComponentChildren;
  readonly time: string;
  /** A second figure, like the downtime. */
  readonly figure: string;
  readonly remark: string;
  /** Shown on request. */
  readonly children: ComponentChildren;
}

/** One line of a list of tests, as in a test runner's output. */
export function TestRow({ tone, sign, outcome, name, time, figure, remark, children }: TestRowProps): VNode {
  return (
    <details class="test">
      <summary>
        <b class={`name ${tone}`}>
          <span class="sign" role="img" aria-label={outcome} title={outcome}>
            {sign}
          </span>
          {name}
        </b>
        <span class="number">{time}</span>
        <span class="dim">{figure}</span>
        <span class="remark">{remark}</span>
      </summary>
      <div>{children}</div>
    </details>
  );
}
