import type { CampaignSummary, Downtime, RunName, RunSummary } from '../../core/index.ts';

/** The longest downtime of a campaign's runs, and how many operations they could not send. */
export class DowntimeTally {
  #longest: { readonly downtime: Downtime; readonly run: RunName } | undefined;
  #unsentCount = 0;

  add({ figures, plan = '', seed }: RunSummary): void {
    const downtime = figures?.downtime ?? undefined;
    this.#unsentCount += figures?.unsentCount ?? 0;
    if (downtime !== undefined && downtime.ms > (this.#longest?.downtime.ms ?? -1)) this.#longest = { downtime, run: { plan, seed } };
  }

  result(namesRun: boolean): Pick<CampaignSummary, 'downtime' | 'unsentCount'> {
    if (this.#longest === undefined) return {};
    const { downtime, run } = this.#longest;
    return { downtime: namesRun ? { ...downtime, run } : downtime, unsentCount: this.#unsentCount };
  }
}
