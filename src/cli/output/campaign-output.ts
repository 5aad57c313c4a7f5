/** All that `run`, `sim` and `crash` store and print about a campaign as a whole: its record, its page, the reporters, and `--open`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CampaignIdentity,
  type CampaignKeeper,
  type CampaignResult,
  keepCampaignPage,
  openCampaignRecord,
  toldCampaign,
} from '../../campaign/index.ts';
import { defined, type RunName, type RunSummary } from '../../core/index.ts';
import type { CampaignDocument } from '../../report/index.ts';
import { campaignPageOf, freeCampaignPage, runFiles } from '../../store/index.ts';
import { type CampaignTexts, emitCampaign, openBrowser, type Reporter } from './reporters.ts';

/** `file`: that of the suite. */
type Identity = Omit<CampaignIdentity, 'planned' | 'startedAt'> & { readonly file?: string };

interface OutputFlags {
  readonly results: string;
  readonly open?: boolean;
}

/** To be created when the campaign begins. */
export class CampaignOutput {
  readonly startedAt: Date = new Date();
  readonly #identity: Identity;
  readonly #flags: OutputFlags;
  readonly #reporters: readonly Reporter[];
  #keeper: CampaignKeeper | undefined;

  constructor(identity: Identity, flags: OutputFlags, reporters: readonly Reporter[]) {
    this.#identity = identity;
    this.#flags = flags;
    this.#reporters = reporters;
  }

  /** Stores the runs so far. The first call creates the record, with `left` as its planned runs. Without a call there is no record. */
  keep(runs: readonly RunSummary[], left: () => readonly RunName[]): void {
    this.#keeper ??= openCampaignRecord(this.#flags.results, { ...this.#identity, startedAt: this.startedAt, planned: left() });
    this.#keeper.keep(runs, left);
  }

  /** Returns the exit code. `hasPage`: whether a page shows all runs. `texts` is called when the record and the page are written. */
  async end(result: CampaignResult, hasPage: boolean, texts: (document: CampaignDocument) => CampaignTexts): Promise<number> {
    const closed = this.#close(result);
    const document = hasPage ? this.#withPage(closed, result) : closed;
    const exitCode = emitCampaign(this.#reporters, document, texts(document));
    if (this.#flags.open === true) await openReport(document);
    return exitCode;
  }

  #close({ summary, left, leftBecause, reasons }: CampaignResult): CampaignDocument {
    const { suite, gated, shard, file } = this.#identity;
    const whole = { ...toldCampaign({ summary }).summary, ...defined({ shard: shard && `${shard.index}/${shard.count}` }) };
    const stored = this.#keeper?.close(whole, left(), leftBecause) ?? whole;
    return { summary: stored, suite, startedAt: this.startedAt, reasons, entries: gated, ...defined({ file }) };
  }

  #withPage(document: CampaignDocument, { listed }: CampaignResult): CampaignDocument {
    const file =
      this.#keeper === undefined
        ? freeCampaignPage(this.#flags.results, { suite: document.suite, startedAt: this.startedAt.toISOString() })
        : campaignPageOf(this.#keeper.file);
    const { runs } = document.summary;
    const shown = { ...document, summary: { ...document.summary, runs: listed?.runs ?? runs }, ...defined({ beyond: listed?.beyond }) };
    const { summary, page } = keepCampaignPage(shown, file);
    return { ...document, summary: { ...summary, runs }, ...defined({ page }) };
  }
}

/** Opens the result for `--open`: the page over several runs, or the report of a single run. */
async function openReport({ page, summary: { runs } }: CampaignDocument): Promise<void> {
  const [only, ...others] = runs;
  const report = only?.dir === undefined || others.length > 0 ? undefined : join(only.dir, runFiles.report);
  const target = page ?? (report !== undefined && existsSync(report) ? report : undefined);
  if (target === undefined) return void process.stderr.write('faultline: there is no page to open, because no run was kept\n');
  await openBrowser(target);
}
