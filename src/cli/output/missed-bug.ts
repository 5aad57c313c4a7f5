import type { CampaignSummary } from '../../core/index.ts';
import { labeled, readable } from '../../report/index.ts';

/** What follows a pass in spite of `--bug`, which would otherwise look as if the bug were harmless. Empty for any other result. */
export function missedBugHint(bugs: readonly string[], { outcome, findings }: Pick<CampaignSummary, 'outcome' | 'findings'>): string {
  if (bugs.length === 0 || outcome !== 'pass' || findings !== undefined) return '';
  const missed = `the planted bug ${readable(bugs.join(', '))} was not found`;
  return `${labeled('hint', [`${missed}. Many bugs need a rare order of events: try more seeds, or --budget 5m`]).join('\n')}\n`;
}
