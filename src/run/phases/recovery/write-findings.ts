/** The findings about writes that did not succeed again after the faults. */
import { type Finding, type NodeId, nodesNeededBy, type Plan } from '../../../core/index.ts';
import { formatDuration } from '../../../report/index.ts';
import type { Probed } from './write-probes.ts';

/** When a failed write is a finding, and how it is told. */
export interface FailedWriteRules {
  /** What the writes are called, in the plural. */
  readonly noun: string;
  /** Whether the errors prove that the node does not serve. */
  isProof(failed: Probed): boolean;
  describe(failed: Probed, plan: Plan): FailureText;
}

interface FailureText {
  readonly title: string;
  /** The title of all such findings. */
  readonly ruleTitle: string;
  /** Why the node had to serve, to follow the word "with". */
  readonly condition: string;
  /** A last sentence for the message, after a space. */
  readonly hint?: string;
  readonly mayHide?: string;
}

/** A node is not blamed while one that it needs does not serve either. `doubt`: why it is unknown whether another node has recovered. */
export function recoveryFindings(
  probed: readonly Probed[],
  plan: Plan,
  rules: FailedWriteRules,
): { findings: Finding[]; doubt: string | undefined } {
  const failed = probed.filter(({ state }) => state === 'failed');
  const hasFailed = (node: NodeId): boolean => failed.some((each) => each.node === node);
  const blamed = failed.filter(({ node }) => !nodesNeededBy(plan.system, node).flat().some(hasFailed));
  const proven = blamed.filter((each) => rules.isProof(each));
  const firstOfEachNode = proven.filter(({ node }, i) => proven.findIndex((other) => other.node === node) === i);
  const advice = '. If the application means that, list it under `refused`';
  const unproven = blamed.find((each) => !rules.isProof(each));
  return {
    findings: firstOfEachNode.map((each) => toFinding(each, plan, rules)),
    doubt: unproven && `after the faults, ${describeProbe(unproven, plan, rules)}${unproven.errors.includes('assertion') ? '' : advice}`,
  };
}

function toFinding(failed: Probed, plan: Plan, rules: FailedWriteRules): Finding {
  const { node, f, errors, extraMs = 0 } = failed;
  const { title, ruleTitle, condition, hint = '', mayHide } = rules.describe(failed, plan);
  const backoff = extraMs > 0 ? `, plus ${formatDuration(extraMs)} for a backoff or a keepalive` : '';
  const bound = failed.isKnown ? 'The finding is known, so the run did not wait longer' : `The bound is \`convergence\`${backoff}`;
  return {
    rule: 'no-recovery',
    ...(!isOfAnyNode(failed, plan) && { node }),
    title,
    message: `After the faults, with ${condition}, ${describeProbe(failed, plan, rules)}. ${bound}.${hint}`,
    about: {
      title: ruleTitle,
      ...(mayHide !== undefined && { mayHide }),
      advice: {
        cause: 'The process keeps a broken connection, or a lock or flag that an interrupted request never released.',
        fix: 'Replace a connection after an error, give each call a timeout, and let locks expire.',
      },
    },
    evidence: { node, operation: f, errors: [...errors] },
  };
}

/** Whether several nodes could have taken the write. */
export function isOfAnyNode({ mustStay }: Probed, { system }: Plan): boolean {
  return !mustStay && system.nodes.length > 1;
}

/** `n1 carried out none of 3 operations put in 5 s (timeout)` */
export function describeProbe(probed: Probed, plan: Plan, { noun }: FailedWriteRules): string {
  const { node, f, waitedMs, errors, okCount = 0 } = probed;
  const who = isOfAnyNode(probed, plan) ? 'the nodes' : node;
  const share = `${okCount === 0 ? 'none' : `only ${okCount}`} of ${okCount + errors.length}`;
  return `${who} carried out ${share} ${noun} ${f} in ${formatDuration(waitedMs)} (${[...new Set(errors)].join(', ')})`;
}
