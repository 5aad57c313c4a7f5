import { relative } from 'node:path';
import type { CampaignObserver, ExploreStrategy, LeftBehind } from '../../campaign/index.ts';
import { isInNamespaces, shellInNamespaces } from '../../cluster/namespaces/index.ts';
import { askedScenarioOf, defined, hasGroup, type Ms, type Plan, soleScenarioOf, worldNamed } from '../../core/index.ts';
import {
  formatRunDetails,
  formatRunLine,
  formatVerdict,
  type ProgressState,
  plural,
  progressLine,
  readable,
  runsProgressLine,
  scenarioLineFormat,
  type TerminalOptions,
} from '../../report/index.ts';
import { type HeldNodes, type RunProgress, recordedEpochName, summarize } from '../../run/index.ts';
import { FindingLines } from './finding-lines.ts';
import { canFold, escapeForLog, folded, withRelativeDir } from './job-log.ts';
import type { Progress } from './progress.ts';
import { ScenarioLines } from './scenario-lines.ts';
import { terminalStyle } from './terminal-style.ts';

export interface RunView {
  readonly observer: CampaignObserver;
  readonly keepRunning: (nodes: HeldNodes) => Promise<void>;
  /** All runs with their details, for a file. */
  verdictTexts(): string;
}

export interface RunViewOptions {
  readonly verdicts: { write(text: string): void };
  readonly verbose?: boolean | undefined;
  /** Whether a summary with the details of failures follows. Then each run is only one line until the end. */
  readonly isSummarized: boolean;
  /** Whether several runs may go on at one time. Then, and with a budget, the progress is that of the campaign, not that of a run. */
  readonly isParallel?: boolean;
  readonly budgetMs?: Ms | undefined;
  /** Whether `--stop-on-violation` could have been given, and was not. */
  readonly advisesStop?: boolean;
  /** The names of the entries that expect a violation. */
  readonly controls?: ReadonlySet<string>;
  /** The planned runs, so that the lines of scenarios can be aligned. */
  readonly plans?: readonly Plan[];
}

/** Shows runs while they go on. In a CI log that can fold, a finished run is one line, with its details folded below. */
export function createRunView(progress: Progress, options: RunViewOptions): RunView {
  const texts: string[] = [];
  const style = terminalStyle(options.verbose);
  const { isParallel = false, budgetMs, plans = [] } = options;
  const scenarioLine = scenarioLineFormat(
    plans.map((plan) => ({ plan: plan.name, seed: plan.seed, ...defined({ onlyScenario: askedScenarioOf(plan) }) })),
  );
  const isTestCase = (plan: Plan): boolean => options.isSummarized && askedScenarioOf(plan) !== undefined;
  /** Only findings are printed between the lines of a list of scenarios. */
  const isQuiet = (plan: Plan): boolean => isTestCase(plan) && plans.length > 1 && options.verbose !== true;
  const setupOf = (plan: Plan, strategy?: ExploreStrategy): string => describeSetup(plan, options.verbose === true ? strategy : undefined);
  const openedAt = Date.now();
  /** The runs that go on, by their number. */
  const running = new Map<number, () => RunProgress | undefined>();
  let total: number | undefined;
  let failureCount = 0;
  let lastTick = { at: Date.now(), ok: 0 };
  let okPerSecond = 0;
  let startedAt = Date.now();
  let epochName = '';
  const shownSubjects = new Set<string>();
  const printLine = (line: string): void => {
    progress.clear();
    options.verdicts.write(escapeForLog(`${line}\n`));
  };
  const hasOwnScenarios = plans.length === 1 && budgetMs === undefined && plans[0]?.aims?.kind !== 'sequence';
  const scenarioLines = hasOwnScenarios ? new ScenarioLines(printLine) : undefined;
  const findingLines = new FindingLines(progress.print, {
    needsName: ({ plan }) => isParallel || isQuiet(plan),
    isListed: ({ plan }) => isQuiet(plan),
    controls: options.controls ?? new Set(),
    advisesStop: options.advisesStop === true,
  });
  progress.show(isParallel || budgetMs !== undefined ? lineOfCampaign : lineOfRun);

  function lineOfCampaign(lineStyle: TerminalOptions): string {
    const leftMs = budgetMs === undefined ? undefined : Math.ceil((openedAt + budgetMs - Date.now()) / 1000) * 1000;
    return runsProgressLine({ done: texts.length, total, running: running.size, failureCount, leftMs }, lineStyle);
  }

  function lineOfRun(lineStyle: TerminalOptions): string | undefined {
    const state = [...running.values()][0]?.();
    if (state === undefined) return undefined;
    const { phase, scenario, extensionReason, leftMs, totalMs, ok, fail, info, faults, findings } = state;
    const now = Date.now();
    if (!progress.isTerminal || now - lastTick.at >= 1000) {
      okPerSecond = Math.max(0, ((ok - lastTick.ok) * 1000) / Math.max(1, now - lastTick.at));
      lastTick = { at: now, ok };
    }
    return progressLine(
      {
        phase,
        scenario,
        extensionReason,
        elapsedMs: leftMs === undefined || totalMs === undefined ? now - startedAt : totalMs - leftMs,
        ...defined({ totalMs }),
        okPerSecond: Math.round(okPerSecond),
        ops: { ok, fail, info },
        faults: faults.map((title) => ({ kind: title, target: [] })),
        ...leaderProgress(state, epochName),
        findingCount: findings,
      },
      lineStyle,
    );
  }

  return {
    observer: {
      started({ plan, strategy, number, count }, dir) {
        startedAt = Date.now();
        epochName = recordedEpochName(plan);
        lastTick = { at: startedAt, ok: 0 };
        total = count;
        if (isQuiet(plan)) {
          const subject = describeSubject(plan, 'a run for each scenario');
          if (!shownSubjects.has(subject)) progress.print(subject);
          shownSubjects.add(subject);
          return;
        }
        const which = count === 1 ? '' : `[${number}${count === undefined ? '' : `/${count}`}] `;
        // A simulated run is over at once, and its setup is in the folded details.
        if (worldNamed(plan.world).realProcesses || !canFold()) progress.print(`${which}${setupOf(plan, strategy)}`);
        if (dir !== undefined && (progress.isTerminal || count === 1)) progress.print(`  ${relative('', dir)}`);
      },
      found: (run, checker, finding) => findingLines.found(run, checker, finding),
      running({ number }, state) {
        running.set(number, state);
        scenarioLines?.follow(() => state()?.endedScenarios);
      },
      leftFuseDisks(run, why) {
        findingLines.close(run, false);
        progress.print(`${run.plan.name} seed ${run.plan.seed} starts again on plain disks, because ${readable(why)}`);
      },
      starved(run, _, how) {
        const { plan, number } = run;
        running.delete(number);
        findingLines.close(run, false);
        progress.print(`${plan.name} seed ${plan.seed} was starved, and will be repeated alone: ${how}`);
      },
      ended(run, verdict) {
        const { plan, strategy, number } = run;
        running.delete(number);
        findingLines.close(run, verdict.outcome === 'violation');
        if (verdict.outcome !== 'pass' && verdict.expected !== true) failureCount += 1;
        const setup = setupOf(plan, strategy);
        progress.clear();
        scenarioLines?.finish(verdict);
        const shown = withRelativeDir(verdict);
        texts.push(formatVerdict(shown, { ...style, color: false }));
        const line = isTestCase(plan) ? scenarioLine({ ...shown, ...summarize(shown) }) : formatRunLine(shown);
        if (canFold()) options.verdicts.write(folded(line, escapeForLog(`  ${setup}\n${formatRunDetails(shown, style)}`)));
        else options.verdicts.write(escapeForLog(options.isSummarized ? `${line}\n` : `\n${formatVerdict(shown, style)}`));
      },
      failed: (message) => progress.print(`faultline: ${message}`),
    },
    keepRunning: ({ urls, shellWithDisks }) =>
      new Promise((resolve) => {
        progress.signal.addEventListener('abort', () => resolve());
        progress.print('the run has finished; its nodes keep running until Ctrl-C:');
        for (const [node, url] of urls) progress.print(`  ${node}  ${url}`);
        if (shellWithDisks !== undefined) progress.print(`their disks are private mounts; this opens a shell with them: ${shellWithDisks}`);
        if (isInNamespaces()) progress.print(`they are in a private network; this opens a shell in it: ${shellInNamespaces()}`);
        if (progress.signal.aborted) resolve();
      }),
    verdictTexts: () => texts.join('\n'),
  };
}

/** `strategy`: only for `--verbose`. */
function describeSetup(plan: Plan, strategy: ExploreStrategy | undefined): string {
  const drawnBy = strategy === undefined ? '' : `, strategy ${strategy}`;
  return `${plan.name}: ${describeSubject(plan, faultCounts(plan))}, seed ${plan.seed}${drawnBy}`;
}

function describeSubject(plan: Plan, faults: string): string {
  const bugs = [...new Set(Object.values(plan.system.variants))];
  const bug = bugs.length === 0 ? '' : ` with bug ${bugs.join(', ')}`;
  const { nodes, name, services } = plan.system;
  const parts = services?.map((each) => `${each.nodes.length} ${each.name}`).join(', ');
  const cluster = parts === undefined ? plural(nodes.length, `${name} node`) : `${name} (${parts})`;
  const { realProcesses, startsNodes } = worldNamed(plan.world);
  const world = realProcesses && startsNodes ? '' : `, ${plan.world}`;
  return `${cluster}${bug}, workload ${plan.workload.name}, ${faults}${world}`;
}

function leaderProgress({ leader, reportsRoles }: RunProgress, epochName: string): Pick<ProgressState, 'leader'> {
  if (leader === undefined) return reportsRoles ? {} : { leader: null };
  return { leader: { node: leader.node, ...(leader.epoch === undefined ? {} : { epoch: `${epochName} ${leader.epoch}` }) } };
}

/** `f1 (disk-loss), f3 (bit-rot)`. */
export function listLeftOut(left: readonly LeftBehind[]): string {
  return left.map(({ id, kind }) => `${id} (${kind})`).join(', ');
}

/** Reports the faults that are left out, and why, before a plan runs on real processes. */
export function reportLeftOut(left: readonly LeftBehind[], reasons: readonly string[]): void {
  if (left.length === 0) return;
  process.stderr.write(`faultline: left out on real processes: ${listLeftOut(left)}\n`);
  for (const reason of reasons) process.stderr.write(`  ${readable(reason)}\n`);
}

/** The stops and cuts of the majority phase are reported like faults, so they are counted here too. */
function faultCounts(plan: Plan): string {
  const { faults, aims, core, phases } = plan;
  const sole = soleScenarioOf(plan);
  if (sole !== undefined) return `scenario ${sole.name}`;
  if (hasGroup(plan, 'failover')) return 'failover scenarios';
  if (aims !== undefined && faults.length === 0) return 'faults aimed at its goals';
  const ofMajorityPhase = core === undefined || phases.coreMs === 0 ? 0 : core.stops.length + core.cuts.length;
  return plural(faults.length + ofMajorityPhase, 'fault');
}
