/** After the faults, each replica of an application must carry out an action again. A health check may well pass while every action hangs. */
import {
  type Clock,
  type Finding,
  forAll,
  type Ms,
  type NodeId,
  nodesNeededBy,
  type Operation,
  type Plan,
  servicePlanOf,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';

const RETRY_MS: Ms = 200;
/** How many actions are drawn to find one for a node's service. */
const DRAWS_MAX = 200;

export interface Unrecovered {
  readonly node: NodeId;
  readonly waitedMs: Ms;
  /** The error of each action that it got. */
  readonly errors: readonly string[];
}

interface RecoveryOptions {
  /** All of them idle. */
  readonly threads: readonly ClientThread[];
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly boundMs: Ms;
}

/** Calls back with the nodes that answered no action within the bound. */
export function awaitRecovery({ threads, nodes, clock, boundMs }: RecoveryOptions, done: (left: readonly Unrecovered[]) => void): void {
  const waiting = [...nodes];
  const left: Unrecovered[] = [];
  let drawCount = 0;
  forAll(threads, next, () => done(left));

  function next(thread: ClientThread, idle: () => void): void {
    const node = waiting.shift();
    if (node === undefined) return idle();
    const fromMs = clock.now();
    const errors: string[] = [];
    const ask = (): void => {
      const action = actionFor(thread, node);
      if (action === undefined) return next(thread, idle);
      thread.performFinal(action, node, (completion) => {
        if (completion.type === 'ok' || isAnswer(completion.error)) return next(thread, idle);
        errors.push(completion.error);
        const waitedMs = clock.now() - fromMs;
        if (waitedMs < boundMs) return void clock.timer(RETRY_MS, ask);
        left.push({ node, waitedMs, errors });
        next(thread, idle);
      });
    };
    ask();
  }

  function actionFor(thread: ClientThread, node: NodeId): Operation | undefined {
    for (let draw = 0; draw < DRAWS_MAX; draw += 1) {
      const action = thread.probeWrite(drawCount++, undefined);
      if (action !== undefined && thread.nodesOf(action).includes(node)) return action;
    }
    return undefined;
  }
}

/** A node that turns an action down for a reason of the application serves. */
function isAnswer(error: string): boolean {
  return ['rejected', 'rolled-back', 'not-leader'].includes(error) || /^http-[34]/.test(error);
}

/** Errors that the harness itself sees. Any other one is an answer, which may be the application's way to say no. */
const unanswered: readonly string[] = ['timeout', 'reset', 'refused'];

/** A node is not blamed while one that it needs does not serve either. `doubt`: why it is unknown whether another node has recovered. */
export function recoveryFindings(left: readonly Unrecovered[], { system }: Plan): { findings: Finding[]; doubt: string | undefined } {
  const isLeft = (node: NodeId): boolean => left.some((each) => each.node === node);
  const blamed = left.filter(({ node }) => !nodesNeededBy(system, node).flat().some(isLeft));
  const describe = ({ node, waitedMs, errors }: Unrecovered): string =>
    `${node} carried out none of ${errors.length} actions in ${formatDuration(waitedMs)} (${[...new Set(errors)].join(', ')})`;
  const isCertain = ({ errors }: Unrecovered): boolean => errors.every((error) => unanswered.includes(error) || /^http-5/.test(error));
  const unasked = (node: NodeId): string => {
    const needed = nodesNeededBy(system, node)
      .flat()
      .filter((other) => servicePlanOf(system, other)?.takesClients !== true);
    return needed.length === 0 ? '' : ` The cause may also be in ${needed.join(', ')}, to which no action is sent.`;
  };
  const findings = blamed.filter(isCertain).map((each) => ({
    rule: 'no-recovery',
    node: each.node,
    title: `${each.node} did not serve again after the faults`,
    message: `With every fault ended and every service that it needs ready, ${describe(each)}.${unasked(each.node)}`,
    about: { title: 'a replica did not serve again after the faults' },
    evidence: { node: each.node, errors: [...each.errors] },
  }));
  const unsure = blamed.find((each) => !isCertain(each));
  return { findings, doubt: unsure && `after the faults, ${describe(unsure)}. If the application means that, list it under \`refused\`` };
}
