import { describePlace } from '../../../../core/index.ts';
import { readable } from '../../../words/index.ts';
import { label, labelWithin, type Stage, visiblePixelSpan } from './layout.ts';

/** One bar for each time that a scenario ran. Those in which the current finding happened are marked. */
export function drawScenarios(stage: Stage, current: number): void {
  const { context, layout, theme, run } = stage;
  const { top, height, lane } = layout.panels.scenarios;
  if (height === 0) return;
  label(stage, 'scenario', 0, top + lane / 2);
  const { when, scenarios = [] } = run.findings[current]?.finding ?? {};
  for (const { result, span, lane: row } of layout.scenarioBars) {
    const seen = visiblePixelSpan(stage, span.fromMs, span.toMs);
    if (seen === undefined) continue;
    const isNamed = scenarios.some(({ name, place }) => name === result.scenario && place === result.place);
    const isMarked = isNamed && when !== undefined && span.fromMs <= when.toMs && when.fromMs <= span.toMs;
    const y = top + row * lane;
    context.fillStyle = isMarked ? theme.red : theme.follower;
    context.fillRect(seen.x, y + 1, Math.max(1, seen.width - 1), lane - 2);
    const text = readable(result.place === undefined ? result.scenario : `${result.scenario} at ${describePlace(result.place)}`);
    labelWithin(stage, text, seen.x + 4, y + lane / 2 + 0.5, seen.width - 7, isMarked ? theme.panel : theme.ink);
  }
}
