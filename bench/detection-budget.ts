/**
 * One search of `npm run bench -- detection --budget`: simulates the plans of `run --budget` until their virtual
 * time is spent, or clients have shown the bug. Prints the result as JSON. It writes no reports,
 * which would take most of the time. Arguments: the first seed, the budget, and the bug, if any.
 */
import { drawPlan } from '../src/campaign/index.ts';
import { parsePositiveDuration, subjectWithoutPlans } from '../src/cli/options/subject.ts';
import { simulateRun } from '../src/run/index.ts';

const [firstSeed, budget = '', ...bug] = process.argv.slice(2);
const budgetMs = parsePositiveDuration(budget, '--budget');
const { entries, systems } = await subjectWithoutPlans(undefined, { bug }, 'simulated');
const [entry] = entries;
if (entry === undefined) throw new Error('The default suite has no entry.');

/** By checker: the time spent at the end of the first run in which it found a violation. */
const findings = new Map<string, number>();
const outcomes = new Set<string>();
let spentMs = 0;
for (let seed = Number(firstSeed); spentMs < budgetMs; seed += 1) {
  const expansion = drawPlan(entry, seed, 'deep', {}, systems);
  const { verdict, virtualMs } = simulateRun({ expansion, reproduce: () => '' });
  spentMs += virtualMs;
  outcomes.add(verdict.outcome);
  if (verdict.outcome !== 'violation') continue;
  for (const [checker, result] of Object.entries(verdict.results)) {
    if (result.verdict === 'invalid' && !findings.has(checker)) findings.set(checker, spentMs);
  }
  if (findings.has('linearizability') || findings.has('liveness')) break;
}

const outcome = ['broken', 'violation', 'inconclusive'].find((each) => outcomes.has(each)) ?? 'passed';
console.log(JSON.stringify({ outcome, findings: [...findings] }));
