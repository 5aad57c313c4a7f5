import type { Outcome } from './checker.ts';
import type { ConsistencyLevel } from './consistency.ts';
import type { HistoryEvent, NodeId } from './operation.ts';
import type { DirectedPlan, Plan } from './plan.ts';
import type { RunVerdict } from './run.ts';

/**
 * The command `faultline SYSTEM test`, with which a system can take the place of another tool: it has that tool's options, and leaves that
 * tool's files. Faultline adds `--seed`, `--test-count`, `--world`, `--max`, `--min`, `--env`, `--reporter`, `--results` and `--open`.
 */
export interface TestCommand {
  readonly description: string;
  /** By their flags: `-w, --workload <name>`. */
  readonly options: Readonly<Record<string, TestOption>>;
  /** The default of `--results`. */
  readonly results?: string;
  /** Called for each run. Throws `FaultlineError` for bad options. */
  plan(context: TestContext): TestPlan;
  /** Called after each run, to add files to its folder. */
  recorded?(run: RecordedTest): void;
  /** The last line of the output, for scripts that search for it. */
  readonly lastLines?: Readonly<Partial<Record<Outcome, string>>>;
}

interface TestOption {
  /** Absent: `--help` does not list the option. */
  readonly description?: string;
  readonly default?: string;
  /** The values of all occurrences are joined by commas. Otherwise the last one counts. */
  readonly repeatable?: true;
}

export interface TestContext {
  /** By their long names, without the first dashes. An option that takes no value has the value `true`. */
  readonly options: Readonly<Partial<Record<string, string>>>;
  /** The positional arguments. */
  readonly args: readonly string[];
  readonly seed: number;
  /** Shows a warning, once for all runs. */
  warn(message: string): void;
  /** The level in a list of names that implies all the others. Throws if there is none; `option` begins the message. */
  strongestLevel(names: readonly string[], option: string): ConsistencyLevel;
}

export interface TestPlan extends Omit<DirectedPlan, 'description' | 'nodeCount' | 'workload'> {
  /** Also the name of the folder with its runs. */
  readonly name: string;
  readonly nodes: readonly NodeId[];
  readonly workload: Pick<Plan['workload'], 'name'> & Partial<Plan['workload']>;
}

export interface RecordedTest {
  readonly dir: string;
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  history(): Iterable<HistoryEvent>;
}
