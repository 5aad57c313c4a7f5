/** Chooses the faults that the diagram of a finding shows. */
import type { Finding, Span } from '../../../../core/index.ts';
import type { FaultInterval } from '../../../data/index.ts';
import type { Scene, SceneRow } from '../../../story/explanation.ts';
import type { Run } from '../../../story/run.ts';
import { faultsDuring } from '../../../story/story.ts';
import { describeAffected, formatSeconds, readable } from '../../../words/index.ts';

const BARS_MAX = 4;

/** The part of a fault that lies within the diagram. Its texts are safe to display. */
export interface FaultBar extends Span {
  readonly label: string;
  /** The label with the whole time of the fault. */
  readonly title: string;
  readonly isCause: boolean;
}

/** If there are too many, causes are chosen first, then the faults during the wrong answer, and then the last ones before it. */
export function faultsOfScene(run: Run, { cause }: Finding, scene: Scene | undefined): { bars: FaultBar[]; omitted: number } {
  const rows = scene?.rows ?? [];
  const spanOf = (some: readonly SceneRow[]): [fromMs: number, toMs: number] => [
    Math.min(...some.map(({ row }) => run.startMs(row))),
    Math.max(...some.map(({ row }) => run.endMs(row))),
  ];
  const [fromMs, toMs] = spanOf(rows);
  const all = faultsDuring(run, fromMs, toMs);
  const isCause = ({ id }: FaultInterval): boolean => cause?.faults.includes(id) === true;
  const [askedMs, answeredMs] = spanOf(rows.filter(({ part }) => part === 'stuck'));
  const nearAnswer = [...faultsDuring(run, askedMs, answeredMs), ...faultsDuring(run, fromMs, answeredMs).reverse()];
  const chosen = [...new Set([...all.filter(isCause), ...nearAnswer, ...all])].slice(0, BARS_MAX);
  const bars = all.flatMap((fault): FaultBar[] => {
    const { span } = fault;
    if (span === undefined || !chosen.includes(fault)) return [];
    const label = readable(`${fault.name}: ${describeAffected(fault)}`);
    const title = `${label}, ${formatSeconds(span.fromMs, 3)} to ${formatSeconds(span.toMs, 3)}`;
    return [{ label, title, fromMs: Math.max(fromMs, span.fromMs), toMs: Math.min(toMs, span.toMs), isCause: isCause(fault) }];
  });
  return { bars, omitted: all.length - bars.length };
}
