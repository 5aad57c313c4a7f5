/** What a crash search must show to earn a pass. */
import { type CrashKind, crashKinds, type Goal } from '../core/index.ts';
import { crashKindNames, formatCount, plural } from '../report/index.ts';
import type { Program } from './program.ts';
import type { CrashRecord } from './record.ts';

/** A program that writes to a mapping must be killed at least this often between its file operations. */
export const REAL_KILLS_MIN = 4;
const LISTED_MAX = 3;
const moreBudget = 'Raise --budget.';

export function changeGoal({ end }: CrashRecord): Goal {
  return {
    what: 'the workload changes its data folder',
    test: 'crashes',
    required: true,
    ...outcome(end > 0 && plural(end, 'file operation'), 'The workload changed nothing in its data folder.'),
    advice: 'Let the program keep its files in {dir}.',
  };
}

/** A process that the workload has left may be an idle server, or may have had more to write. */
export const backgroundGoal: Goal = {
  what: 'all processes of the workload end',
  test: 'later writes of the processes that the workload left running',
  required: false,
  lack: 'The workload left processes running, which were killed.',
  advice: 'Let the workload stop its processes, and wait for them.',
};

/** Names the kinds of crash that the search leaves out. The advice keeps the others, because some findings need two kinds. */
export function untriedKindGoals(tried: readonly CrashKind[], untolerated: readonly CrashKind[]): Goal[] {
  const possible = crashKinds.filter((kind) => tried.includes(kind) || !untolerated.includes(kind));
  return crashKinds
    .filter((kind) => !tried.includes(kind))
    .map((kind): Goal => {
      const name = crashKindNames[kind];
      const goal = { what: `the program is tried with ${name}`, test: name, required: false, lack: `The search has no ${name}.` };
      if (!untolerated.includes(kind)) return { ...goal, advice: `Try --nemesis ${possible.join(',')}`, hasRemedy: true };
      return { ...goal, advice: `The system does not promise to survive them; --nemesis ${kind} tries them anyway` };
    });
}

/** The kind of operation that a crash at this point tests: the one that fails, or else the one before. Empty if there is none. */
export function classAt(record: CrashRecord, point: number, kind: CrashKind): string {
  if (kind === 'io-error') return record.classOf(point);
  return `${record.operations[point]?.isRest && point > 0 ? 'a part of ' : ''}${record.classOf(point - 1)}`;
}

/** `points`: those of this shard. */
export function pointGoals(record: CrashRecord, points: readonly number[], kind: CrashKind, covered: ReadonlySet<number>): Goal[] {
  const name = crashKindNames[kind];
  const classesOf = (some: Iterable<number>) => new Set([...some].map((point) => classAt(record, point, kind)).filter(Boolean));
  const all = classesOf(points);
  const tried = classesOf(covered);
  const left = [...all].filter((each) => !tried.has(each)).map((each) => `"${each}"`);
  const listed = `${left.slice(0, LISTED_MAX).join(', ')}${left.length > LISTED_MAX ? ` and ${formatCount(left.length - LISTED_MAX)} more` : ''}`;
  const last: Goal = {
    what: `the last point is tried with ${name}`,
    test: `${name} at the end`,
    required: true,
    advice: moreBudget,
    ...outcome(covered.has(record.end) && `point ${formatCount(record.end)}`, `The last point was not tried with ${name}.`),
  };
  const each: Goal = {
    what: `each kind of operation is tried with ${name}`,
    test: `${name} at each kind of operation`,
    required: true,
    advice: moreBudget,
    ...outcome(
      covered.size > 0 && left.length === 0 && `${plural(all.size, 'kind')}, at ${plural(covered.size, 'point')}`,
      covered.size === 0 ? `No point was tried with ${name}.` : `No point of ${listed} was tried with ${name}.`,
    ),
  };
  return points.at(-1) === record.end && kind !== 'io-error' ? [last, each] : [each];
}

export function mappingGoal(killCount: number): Goal {
  const lack = `The program writes to a mapping, and only ${formatCount(killCount)} of ${REAL_KILLS_MIN} real kills came between its file operations.`;
  return {
    what: 'the program is killed between its file operations',
    test: 'kills between writes to a mapping',
    required: true,
    ...outcome(killCount >= REAL_KILLS_MIN && plural(killCount, 'real kill'), lack),
    advice: 'Raise --budget, or give the workload more steps.',
  };
}

/** No search meets this goal, because the disk sees a mapped page only when it is written back. */
export const writeBackGoal: Goal = {
  what: 'a mapped page reaches the disk before its msync',
  test: 'mapped pages that reach the disk before their msync',
  required: false,
  lack: 'The disk sees a write to a mapping only when it is synced or written back.',
  advice: 'If the program can write without a mapping, test that too.',
};

/** What the controls have shown of the user's check. `lacksLines`: it reads its input, and the workload has printed nothing. */
export function checkGoals({ findsLoss, findsDamage, lacksLines }: Record<'findsLoss' | 'findsDamage' | 'lacksLines', boolean>): Goal[] {
  const ofLoss = {
    what: 'the check finds a lost write',
    test: 'durability: the check passes if all writes are lost',
    advice: 'Print a line on standard output after each durable step, and let the check compare the files with these lines.',
  };
  if (lacksLines)
    return [{ ...ofLoss, required: true, lack: 'The check reads the lines of the workload, which printed none on standard output.' }];
  const canFail: Goal = {
    what: 'the check can fail',
    test: 'the check',
    required: true,
    ...outcome(
      findsDamage && `it fails if all ${findsLoss ? 'writes are lost' : 'files are damaged'}`,
      'The check cannot fail: it passes if all writes are lost, and with every byte of the files changed.',
    ),
    advice: 'Let the check read the files, and exit with 1 if they are wrong.',
  };
  // A program may promise atomicity without durability.
  const shown = outcome(findsLoss && 'it fails if all writes are lost', 'It passes if all writes are lost.');
  return [canFail, { ...ofLoss, required: false, ...shown }];
}

/** What the recorded run of a system must have done. An application may turn an action down for reasons of its own. */
export function loadGoals(program: Program, record: CrashRecord): Goal[] {
  const lines = `${record.output}`.split('\n');
  const advice = 'Raise --time-limit.';
  const write: Goal = {
    what: 'a write is acknowledged',
    test: 'durability',
    required: true,
    advice,
    ...outcome(program.lastLineOf(lines) ?? false, 'No write was acknowledged in the recorded run, so none could be lost.'),
  };
  const actions = program.actionsIn(lines).map(
    ({ name, sentCount, okCount }): Goal => ({
      what: `the action ${name} is acknowledged`,
      test: `the action ${name}`,
      required: sentCount === 0,
      advice,
      ...outcome(okCount > 0 && plural(okCount, 'call'), `The action ${name} was never ${sentCount === 0 ? 'sent' : 'acknowledged'}.`),
    }),
  );
  return [write, ...actions, ...program.openGoals];
}

function outcome(evidence: string | false, lack: string): Pick<Goal, 'evidence' | 'lack'> {
  return evidence === false ? { lack } : { evidence };
}
