/** The program under test: a workload and a check, which are the user's commands or those of `system-main.ts`. */
import { fileURLToPath } from 'node:url';
import {
  errorIn,
  type Goal,
  isJsonObject,
  type Json,
  type Ms,
  nodesWithJobs,
  type Plan,
  packageUrl,
  parseJson,
  storedDataGoals,
  type Verdict,
  worldNamed,
} from '../core/index.ts';
import { quote } from '../report/index.ts';
import { Secrets } from '../run/index.ts';
import type { DurableMark } from './replay.ts';
import { type Command, DATA_FOLDER } from './sandbox.ts';

/** Stored with each finding. Commands have `{dir}` for the data folder. */
export type ProgramSpec = { readonly run: string; readonly check: string; readonly setUp?: string } | { readonly plan: Plan };

/** What a check says about a state. `unknown`: the trial has failed, and not the program. */
export interface Judgement {
  readonly verdict: Verdict;
  /** The verdict is `invalid` only because a time limit was reached. */
  readonly isTimeout: boolean;
  /** The verdict is `unknown` because the state cannot be tried. */
  readonly isSkipped: boolean;
  /** The most telling line of the check's output. */
  readonly why: string | undefined;
}

/** The exit codes of a system's check. No runtime uses them for its own failures. */
export const checkExitCodes = { valid: 0, invalid: 41, timeout: 42, skipped: 43, unknown: 44 } as const;

const secrets = new Secrets({});

export interface Program {
  readonly isSystem: boolean;
  /** What its check cannot see in any state. */
  readonly openGoals: readonly Goal[];
  /** Paths below the data folder, each with a disk of its own. */
  readonly disks: readonly string[];
  /** Whether its commands need capabilities in their sandbox. */
  readonly isPrivileged: boolean;
  /** The time limit for checks, given how long a check took without a crash. */
  limitFor(tookMs: Ms): Ms;
  readonly setUp: string | undefined;
  readonly workload: string;
  /** The command of a check with this limit, and the time after which that command is killed. */
  check(limitMs: Ms, crash: 'kill' | 'power-cut'): Pick<Command, 'text' | 'request' | 'limitMs'>;
  /** `code`: undefined if the check was killed. */
  judge(code: number | undefined, output: readonly string[]): Judgement;
  /** Where the workload's output says that a disk has become durable. */
  marksIn(output: Buffer): DurableMark[];
  /** The last acknowledged step in these lines of the workload, for people. */
  lastLineOf(lines: readonly string[]): string | undefined;
  /** For each action of an application: how often the workload has sent it, and how often it was acknowledged. */
  actionsIn(lines: readonly string[]): { readonly name: string; readonly sentCount: number; readonly okCount: number }[];
}

export function createCrashProgram(spec: ProgramSpec): Program {
  if ('plan' in spec) return systemProgram(spec.plan);
  const fill = (command: string): string => command.replaceAll('{dir}', DATA_FOLDER);
  return {
    isSystem: false,
    openGoals: [],
    disks: ['.'],
    isPrivileged: false,
    limitFor: (tookMs) => Math.max(10_000, 3 * tookMs),
    setUp: spec.setUp && fill(spec.setUp),
    workload: fill(spec.run),
    check: (limitMs) => ({ text: fill(spec.check), limitMs }),
    judge: (code, output) => ({
      verdict: code === 0 ? 'valid' : 'invalid',
      isTimeout: code === undefined,
      isSkipped: false,
      why: output.find((line) => /^(?:fail|error|fatal|panic)/i.test(line)) ?? errorIn(output),
    }),
    marksIn: () => [],
    lastLineOf: (lines) => secrets.maskLog(lines.join('\n')).split('\n').at(-1) || undefined,
    actionsIn: () => [],
  };
}

/** A trial of a system waits several times, each time up to the limit, and then stops its nodes. */
const WAITS_MAX = 8;

/** The path of a node's disk below the data folder. */
export function diskOf(node: unknown): string {
  return `${node}/data`;
}

function systemProgram(plan: Plan): Program {
  const nodes = nodesWithJobs(plan.system);
  const isPrivileged = worldNamed(plan.world).privateNamespaces;
  const main = [process.execPath, fileURLToPath(packageUrl('dist/src/crash/system-main.js')), JSON.stringify(plan)].map(quote).join(' ');
  // A cluster in the world `namespaces` uses the sandbox's namespaces and leaves its rules there. The file prevents their reuse.
  const command = `${isPrivileged ? ': >/dev/shm/used; FAULTLINE_NAMESPACES=$$ ' : ''}exec ${main}`;
  return {
    isSystem: true,
    openGoals: storedDataGoals(plan.workload),
    disks: nodes.map(diskOf),
    isPrivileged,
    // The limit applies to each step of a trial.
    limitFor: (tookMs) => Math.max(5000, 1.5 * tookMs),
    setUp: undefined,
    workload: command,
    check(limitMs, crash) {
      const request = `${Math.ceil(limitMs / 1000) * 1000} ${crash}`;
      return { text: `${command} ${request}`, request, limitMs: WAITS_MAX * (limitMs + plan.phases.stopMs) };
    },
    judge(code, [why]) {
      const { valid, invalid, timeout, skipped } = checkExitCodes;
      const verdict = code === valid ? 'valid' : code === invalid || code === timeout ? 'invalid' : 'unknown';
      return { verdict, isTimeout: code === timeout, isSkipped: code === skipped, why };
    },
    marksIn(output) {
      let printed = 0;
      let since = 0;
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
          return Array.isArray(fields['durableNodes']) ? fields['durableNodes'].map((node) => ({ disk: diskOf(node), printed })) : [];
        });
    },
    actionsIn(lines) {
      const all = lines.map(parseJson).filter(isJsonObject);
      const count = (name: Json, type: string): number => all.filter((fields) => fields['f'] === name && fields['type'] === type).length;
      const names = all.flatMap(({ actions }) => (Array.isArray(actions) ? actions : []));
      return names.map((name) => ({ name: `${name}`, sentCount: count(name, 'invoke'), okCount: count(name, 'ok') }));
    },
    lastLineOf(lines) {
      const last = lines
        .map(parseJson)
        .findLast((fields) => isJsonObject(fields) && fields['type'] === 'ok' && fields['isChange'] === true);
      return isJsonObject(last) ? secrets.mask([last['f'], last['key'] ?? [], JSON.stringify(last['value'])].flat().join(' ')) : undefined;
    },
  };
}
