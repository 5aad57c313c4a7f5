/**
 * Prints the headline of a finding as soon as a run has it, on a terminal and in a log alike. The line does not say "violation", because only
 * the verdict can: Faultline may yet find that one of its own faults had failed. A second line then takes the finding back.
 */
import type { RunPosition } from '../../campaign/index.ts';
import { type Finding, getOrInsert } from '../../core/index.ts';
import { describeFinding } from '../../findings/index.ts';
import { readable } from '../../report/index.ts';

export interface FindingLinesOptions {
  /** Whether no line before a finding says which run it belongs to. */
  readonly needsName: (run: RunPosition) => boolean;
  /** Whether the run is one line in a list of scenarios, which only its first finding may interrupt. */
  readonly isListed: (run: RunPosition) => boolean;
  /** The names of the entries that expect a violation. */
  readonly controls: ReadonlySet<string>;
  /** Whether `--stop-on-violation` could have been given, and was not. */
  readonly advisesStop: boolean;
}

export class FindingLines {
  readonly #print: (line: string) => void;
  readonly #options: FindingLinesOptions;
  /** The rules of the printed findings, by the number of their run. */
  readonly #rules = new Map<number, Set<string>>();
  #isStopAdviceOwed: boolean;

  constructor(print: (line: string) => void, options: FindingLinesOptions) {
    this.#print = print;
    this.#options = options;
    this.#isStopAdviceOwed = options.advisesStop;
  }

  /** Prints the first finding of each rule. The details follow when the run has ended. */
  found(run: RunPosition, checker: string, finding: Finding): void {
    const { isListed, controls } = this.#options;
    const rules = getOrInsert(this.#rules, run.number, () => new Set());
    const rule = `${checker} ${finding.rule}`;
    if (rules.has(rule) || (isListed(run) && rules.size > 0)) return;
    rules.add(rule);
    const inControl = controls.has(run.plan.name) ? ', in a run that expects a violation' : '';
    this.#print(`${this.#prefix(run)}found by ${checker}${inControl}: ${readable(describeFinding(finding))}`);
    // With known findings, a wrong answer does not end the load.
    if (!this.#isStopAdviceOwed || isListed(run) || run.plan.known !== undefined) return;
    this.#isStopAdviceOwed = false;
    this.#print('the run goes on; --stop-on-violation ends a run at its first finding');
  }

  /** To be called when a run has ended, or starts again. */
  close(run: RunPosition, isViolation: boolean): void {
    const hasPrinted = this.#rules.delete(run.number);
    if (hasPrinted && !isViolation) this.#print(`${this.#prefix(run)}what was found above does not count as a violation`);
  }

  #prefix(run: RunPosition): string {
    return this.#options.needsName(run) ? `${run.plan.name} seed ${run.plan.seed}: ` : '';
  }
}
