/** The checkers that runs use. The promised level is in the plan's workload. */
import {
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type CheckerSession,
  type ConsistencyLevel,
  defaultConsistency,
  defined,
  worldNamed,
} from '../../src/core/index.ts';
import { anomalyKinds, namesOfRule, predicateRules, type Rule, rules } from './anomalies.ts';
import { Bank, bankRules, totalOf } from './bank.ts';
import type { Limits } from './budget.ts';
import { conclude, infer, pickIsolationFields, type TransactionCheck } from './check.ts';
import { NONE } from './columns.ts';
import { RuleError, type TransactionEvent, TransactionHistory, type TransactionModel } from './history.ts';
import { checkRows } from './predicates/check.ts';
import { RowHistory } from './predicates/history.ts';

const onlyOfLists: readonly Rule[] = ['duplicate-elements', 'g0', 'dirty-update', 'incompatible-order'];
const rulesOfRegisters = rules.filter((rule) => !onlyOfLists.includes(rule));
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
      'Anomalies of predicates, which `closed-predicate` finds, and those that need equal values or deletions. A rule applies only if the promised [level](../guides/transactions.md#levels) forbids its anomaly.',
    from,
  },
  ...buildTransactionChecker(() => itemStore('list-append'), rules),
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
  ...buildTransactionChecker(() => itemStore('rw-register'), rulesOfRegisters),
};

export const closedPredicate: Checker = {
  name: 'closed-predicate',
  description: 'Transactions that insert and delete rows, and read them by predicates, have the promised isolation level.',
  about: {
    property:
      'Some order of the transactions has no anomaly that the promised level forbids. The history has every write, so a row that a read lacks also shows a dependency.',
    broken:
      'A cycle of dependencies with a predicate: a phantom (G-single), or write skew by a phantom (G2). Also each anomaly of registers.',
    cannotSee:
      'Updates and deletes by a predicate. Below `consistent-view`, a predicate read may miss any write, also at `repeatable-read`.',
    from: `Adya, "Weak Consistency" (1999); Elle's closed-predicate test.`,
  },
  ...buildTransactionChecker(rowStore, [...rulesOfRegisters, ...predicateRules]),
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

/** Takes the events of a run, and then checks them. */
interface Store {
  add(event: TransactionEvent): void;
  check(level: ConsistencyLevel, limits: Limits): TransactionCheck;
  hasFinalReads(): boolean;
}

function itemStore(model: TransactionModel): Store {
  const history = new TransactionHistory(model);
  return {
    add: (event) => history.add(event),
    check: (level, limits) => conclude(infer(history, level, limits, limits)),
    hasFinalReads: () => history.finalReadsFrom !== NONE,
  };
}

function rowStore(): Store {
  const history = new RowHistory();
  return {
    add: (event) => history.add(event),
    check: (level, limits) => checkRows(history, level, limits),
    hasFinalReads: () => history.transactions.at(-1)?.finalFrom !== undefined,
  };
}

function buildTransactionChecker(openStore: () => Store, own: readonly Rule[]): Pick<Checker, 'rules' | 'findingNames' | 'open'> {
  const describe = (rule: Rule): CheckerRule => ({ holds: anomalyKinds[rule].holds, title: anomalyKinds[rule].title });
  return {
    rules: Object.fromEntries(own.map((rule) => [rule, describe(rule)])),
    findingNames: { anomalies: own.flatMap(namesOfRule) },
    open({ plan }) {
      const store = openStore();
      return sessionOf(store, () => {
        const limits = { budgetMs: plan.limits.checkerBudgetMs, memoryBytes: plan.limits.checkerMemoryBytes };
        const level = plan.workload.consistency ?? defaultConsistency;
        const isDeterministic = worldNamed(plan.world).deterministic;
        // The order is as long as the history, so a verdict does not store it.
        const { commitOrder: _, ...checked } = store.check(level, { ...limits, isDeterministic });
        const { verdict, reason, findings, counts } = checked;
        const evaluations = (rule: Rule): number => (rule === 'acknowledged-write-lost' && !store.hasFinalReads() ? 0 : counts.committed);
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
