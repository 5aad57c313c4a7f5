/** What is crashed: a workload and a check, which are the user's commands or those of `system-main.ts`. */
import { fileURLToPath } from 'node:url';
import { explainLog, isJsonObject, type Ms, nodesWithJobs, type Plan, packageUrl, parseJson, worldNamed } from '../core/index.ts';
import { quote } from '../report/index.ts';
import type { DurableMark } from './record.ts';
import { DATA_FOLDER } from './sandbox.ts';

/** Stored with each finding. Commands have `{dir}` for the data folder. */
export type SubjectSpec = { readonly run: string; readonly check: string; readonly setUp?: string } | { readonly plan: Plan };

/** `late`: a limit of time was reached. `skipped`: the state cannot be tried. `undecided`: the trial has failed, not the program. */
export type Status = 'pass' | 'fail' | 'late' | 'skipped' | 'undecided';

/** The exit codes of a system's trial. No runtime uses them for its own failures. */
export const trialExitCodes: Readonly<Record<Status, number>> = { pass: 0, fail: 41, late: 42, skipped: 43, undecided: 44 };

export interface Subject {
  readonly isSystem: boolean;
  /** Paths below the data folder, each with a disk of its own. */
  readonly disks: readonly string[];
  readonly isPrivileged: boolean;
  /** The limit of a check that has taken this long without a crash. */
  limitFor(tookMs: Ms): Ms;
  readonly setUp: string | undefined;
  readonly workload: string;
  /** The command of a check with this limit, and the time after which that command is killed. */
  check(limitMs: Ms, crash: 'kill' | 'power-cut'): { readonly text: string; readonly limitMs: Ms };
  /** `code`: undefined if the check was killed. `why`: the line of the output that says most. */
  judge(code: number | undefined, output: readonly string[]): { readonly status: Status; readonly why: string | undefined };
  marksIn(output: Buffer): DurableMark[];
  lastLineOf(lines: readonly string[]): string | undefined;
}

export function subjectOf(spec: SubjectSpec): Subject {
  if ('plan' in spec) return systemSubject(spec.plan);
  const fill = (command: string): string => command.replaceAll('{dir}', DATA_FOLDER);
  return {
    isSystem: false,
    disks: ['.'],
    isPrivileged: false,
    limitFor: (tookMs) => Math.max(10_000, 3 * tookMs),
    setUp: spec.setUp && fill(spec.setUp),
    workload: fill(spec.run),
    check: (limitMs) => ({ text: fill(spec.check), limitMs }),
    judge: (code, output) => ({
      status: code === undefined ? 'late' : code === 0 ? 'pass' : 'fail',
      why: output.find((line) => /^(?:fail|error|fatal|panic)/i.test(line)) ?? explainLog(output).why ?? output.at(-1),
    }),
    marksIn: () => [],
    lastLineOf: (lines) => lines.at(-1),
  };
}

/** A trial of a system waits several times, each time up to the limit, and then stops its nodes. */
const WAITS_MAX = 8;

function systemSubject(plan: Plan): Subject {
  const nodes = nodesWithJobs(plan.system);
  const diskOf = (node: unknown): string => `${node}/data`;
  const isPrivileged = worldNamed(plan.world).privateNamespaces;
  const program = [process.execPath, fileURLToPath(packageUrl('dist/src/crash/system-main.js')), JSON.stringify(plan)].map(quote).join(' ');
  // A cluster in the world `namespaces` takes those of the sandbox for its own, and leaves its rules there.
  const command = `${isPrivileged ? ': >/dev/shm/used; FAULTLINE_NAMESPACES=$$ ' : ''}exec ${program}`;
  const statuses = Object.entries(trialExitCodes) as [Status, number][];
  return {
    isSystem: true,
    disks: nodes.map(diskOf),
    isPrivileged,
    // The limit applies to each step of a trial.
    limitFor: (tookMs) => Math.max(5000, 1.5 * tookMs),
    setUp: undefined,
    workload: command,
    check: (limitMs, crash) => ({
      text: `${command} ${Math.ceil(limitMs / 1000) * 1000} ${crash}`,
      limitMs: WAITS_MAX * (limitMs + plan.phases.stopMs),
    }),
    judge: (code, output) => ({ status: statuses.find(([, each]) => each === code)?.[0] ?? 'undecided', why: output[0] }),
    marksIn(output) {
      let [printed, since] = [0, 0];
      return output
        .toString('latin1')
        .split('\n')
        .flatMap((line): DurableMark[] => {
          printed += line.length + 1;
          const fields = parseJson(line);
          if (!isJsonObject(fields)) return [];
          if (fields['setUp'] !== undefined) return [{ disk: diskOf(fields['setUp']), printed, writer: 'set-up' }];
          if (fields['launches'] !== undefined) since = printed;
          if (fields['launched'] !== undefined) return [{ disk: diskOf(fields['launched']), printed, writer: { since } }];
          return fields['isBootstrapped'] === true ? nodes.map((node) => ({ disk: diskOf(node), printed })) : [];
        });
    },
    lastLineOf(lines) {
      const last = lines
        .map(parseJson)
        .findLast((fields) => isJsonObject(fields) && fields['type'] === 'ok' && fields['isChange'] === true);
      return isJsonObject(last) ? [last['f'], last['key'] ?? [], JSON.stringify(last['value'])].flat().join(' ') : undefined;
    },
  };
}
