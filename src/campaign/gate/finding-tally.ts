/** What the runs of a campaign have found. Every reporter shows this, and none collects its own. */
import {
  type CampaignFinding,
  type CampaignSummary,
  defined,
  isKnown,
  type KnownFinding,
  keyOfClass,
  type RunSummary,
  unmatchedKnown,
} from '../../core/index.ts';

export class FindingTally {
  readonly #findings = new Map<string, CampaignFinding>();
  readonly #unmatched = new Map<string, KnownFinding>();

  add({ findings = [], unmatched = [], expected, expectsOther, plan, seed, reproduce }: RunSummary): void {
    for (const entry of unmatched) this.#unmatched.set(keyOfClass(entry), entry);
    for (const { group: _, scenarios: __, ...finding } of findings) {
      // One entry of a suite may accept or expect what fails another.
      const key = `${keyOfClass(finding)} ${isKnown(finding)} ${expected} ${expectsOther}`;
      const firstRun = { ...defined({ plan }), seed, reproduce };
      const earlier = this.#findings.get(key) ?? { ...finding, ...defined({ expected, expectsOther }), firstRun, runCount: 0 };
      this.#findings.set(key, { ...earlier, runCount: earlier.runCount + 1 });
    }
  }

  result(): Pick<CampaignSummary, 'findings' | 'unmatched'> {
    const findings = [...this.#findings.values()];
    const unmatched = unmatchedKnown([...this.#unmatched.values()], findings.filter(isKnown));
    return { ...(findings.length > 0 && { findings }), ...(unmatched.length > 0 && { unmatched }) };
  }
}
