/** An operator must learn how a request has ended. A refusal is an answer; silence from a healthy cluster is a hang. */
import { type FaultReport, type Finding, type RuleExplanation, unansweredTasksOf } from '../../core/index.ts';
import { formatDuration, formatSeconds } from '../../report/index.ts';

const about: RuleExplanation = {
  anomaly: 'liveness violated',
  title: "a healthy cluster did not answer an operator's request in time",
  why: 'A node may refuse a task or give it up, but it must say so once no fault is active and the cluster serves.',
};

/** One for each kind of task. */
export function unansweredTaskFindings(faults: readonly FaultReport[]): Finding[] {
  const all = faults.flatMap(({ id, kind, effect }) => unansweredTasksOf(effect).map((request) => ({ id, kind, ...request })));
  const firsts = all.filter((each) => all.find(({ kind }) => kind === each.kind) === each);
  return firsts.map(({ id, kind, node, fromMs, calmFromMs, toMs }) => ({
    rule: 'task-unanswered',
    title: `${node} did not answer a request for ${kind} within ${formatDuration(toMs - fromMs)}`,
    message:
      `${node} got a request for ${kind} at ${formatSeconds(fromMs)} (${id}), and had not answered ${formatDuration(toMs - fromMs)} later. ` +
      `In the last ${formatDuration(toMs - calmFromMs)} of that time, every node was up, no other fault was active, and writes were answered. ` +
      'If the task may take longer, give its fault a `timeoutMs`.',
    node,
    when: { fromMs, toMs },
    about,
  }));
}
