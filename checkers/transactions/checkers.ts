/** The checkers that runs use. The promised level is in the plan's workload. */
import {
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type CheckerSession,
  defaultConsistency,
  defined,
  worldNamed,
} from '../../src/core/index.ts';
import { anomalyKinds, namesOfRule, type Rule, rules } from './anomalies.ts';
import { Bank, bankRules, totalOf } from './bank.ts';
import { conclude, infer, pickIsolationFields } from './check.ts';
import { NONE } from './columns.ts';
import { RuleError, type TransactionEvent, TransactionHistory, type TransactionModel } from './history.ts';

const onlyOfLists: readonly Rule[] = ['duplicate-elements', 'g0', 'dirty-update', 'incompatible-order'];
const bankRulesOfRuns = ['wrong-accounts', 'wrong-total'] as const;
const from =
  'Adya, "Weak Consistency" (1999); Kingsbury and Alvaro, "Elle" (2020); Biswas and Enea (2019) for read atomic and causal consistency.';

export const listAppend: Checker = {
  name: 'list-append',
  description: 'Transactions that read lists and append to them have the promised isolation level.',
  about: {
    property:
      'No anomaly occurs that the promised level forbids. Reads show the order of appends, and so the dependencies of transactions.',
    broken: 'A cycle of dependencies, such as write skew (G2-item), or a read that is wrong by itself, such as an aborted read (G1a).',
    cannotSee:
      'Anomalies of predicates, such as phantoms, and those that need equal values or deletions. A rule applies only if the promised [level](../guides/transactions.md#levels) forbids its anomaly.',
    from,
  },
  ...buildTransactionChecker('list-append', rules),
};

export const rwRegister: Checker = {
  name: 'rw-register',
  description: 'Transactions that read and write registers have the promised isolation level.',
  about: {
    property: 'Some order of the writes has no anomaly that the promised level forbids. A search that ends at its budget is inconclusive.',
    broken: 'A cycle of dependencies, such as write skew (G2-item), or a read that is wrong by itself, such as an aborted read (G1a).',
    cannotSee: 'Anomalies that another order of the writes would explain, since a write hides the one before it. Anomalies of predicates.',
    from,
  },
  ...buildTransactionChecker(
    'rw-register',
    rules.filter((rule) => !onlyOfLists.includes(rule)),
  ),
};

export const bank: Checker = {
  name: 'bank',
  description: 'Every read of all accounts has the same total.',
  about: {
    property: 'Accounts start at 0 and may be overdrawn. Transfers only move money, so the balances of every read add up to 0.',
    broken: 'A read with another total: it saw a transfer in part, or an update was lost.',
    cannotSee:
      'Stale reads, write skew, and transfers that are lost as a whole. Below `consistent-view` and `repeatable-read`, a wrong total is inconclusive. A pass needs a read after a transfer.',
    from: "Jepsen's bank workload.",
  },
  rules: Object.fromEntries(bankRulesOfRuns.map((rule) => [rule, { holds: bankRules[rule].holds, title: bankRules[rule].title }])),
  open({ plan }) {
    const accounts = new Bank({ total: totalOf(0), consistency: plan.workload.consistency ?? defaultConsistency });
    return sessionOf(accounts, () => {
      const result = accounts.finish();
      return { ...result, counts: Object.fromEntries(bankRulesOfRuns.map((rule) => [rule, result.counts.reads])) };
    });
  },
};

function buildTransactionChecker(model: TransactionModel, own: readonly Rule[]): Pick<Checker, 'rules' | 'findingNames' | 'open'> {
  const describe = (rule: Rule): CheckerRule => ({ holds: anomalyKinds[rule].holds, title: anomalyKinds[rule].title });
  return {
    rules: Object.fromEntries(own.map((rule) => [rule, describe(rule)])),
    findingNames: { anomalies: own.flatMap(namesOfRule) },
    open({ plan }) {
      const history = new TransactionHistory(model);
      return sessionOf(history, () => {
        const limits = { budgetMs: plan.limits.checkerBudgetMs, memoryBytes: plan.limits.checkerMemoryBytes };
        const level = plan.workload.consistency ?? defaultConsistency;
        const isDeterministic = worldNamed(plan.world).deterministic;
        // The order is as long as the history, so a verdict does not store it.
        const { commitOrder: _, ...checked } = conclude(infer(history, level, limits, { isDeterministic }));
        const { verdict, reason, findings, counts } = checked;
        const evaluations = (rule: Rule): number =>
          rule === 'acknowledged-write-lost' && history.finalReadsFrom === NONE ? 0 : counts.committed;
        const ofRules = Object.fromEntries(own.map((rule) => [rule, evaluations(rule)]));
        return { verdict, ...defined({ reason }), findings, counts: { ...counts, ...ofRules }, data: pickIsolationFields(checked) };
      });
    },
  };
}

/** A history that breaks the workload's rules is a mistake of the workload or the client, and so no violation by the system. */
function sessionOf(store: { add(event: TransactionEvent): void }, finish: () => CheckerResult): CheckerSession {
  let refusal: RuleError | undefined;
  return {
    history(event) {
      try {
        if (refusal === undefined) store.add(event);
      } catch (error) {
        if (!(error instanceof RuleError)) throw error;
        refusal = error;
      }
    },
    finish: () =>
      refusal === undefined
        ? finish()
        : { verdict: 'unknown', reason: `event ${refusal.index} breaks the rules of the workload: ${refusal.message}`, findings: [] },
  };
}
