import { searchHard } from '../check.ts';
import { type Partition, partition } from '../history.ts';
import { type HostedKernel, withKernel } from '../kernel.ts';
import type { Model } from '../model.ts';
import type { Reached } from '../reached.ts';
import { type SearchResult, search } from '../search.ts';
import { isLinearizable, type ModelName } from './brute-force.ts';
import { configureModel, drawHistory, drawOptions, FuzzError } from './fuzz-round.ts';
import { pick, randomFrom } from './random-number.ts';

const limits = { deadline: Number.POSITIVE_INFINITY, memoryBytes: 2 ** 26, configurations: 1_000_000, joinStates: true };

/** Limit for searches with `reuse`: if operations can be used repeatedly, a counter or a queue has infinitely many states. */
const reuseConfigurations = 2_000;

/** What a round covered. Tests count this, because a test in which no narrow search succeeds proves nothing about narrow searches. */
export interface HardRound {
  readonly verdict: 'valid' | 'invalid';
  readonly foundNarrow: boolean;
  readonly refutedWithReuse: boolean;
}

/**
 * Checks one random history with the search for hard partitions, and by trying every order; throws FuzzError if they differ. Also checks
 * each part of that search: an order found by a narrow search must exist, and an event that cannot be explained with reuse must have no
 * explanation.
 */
export function hardRound(name: ModelName, seed: number): HardRound {
  const random = randomFrom(seed);
  const options = drawOptions(random, name);
  const history = drawHistory(random, name, options.init);
  const wrong = (message: string): never => {
    throw new FuzzError(name, seed, `${message}, with ${JSON.stringify(options)}`, history);
  };
  const model = configureModel(name, options);
  const narrowTo = pick(random, [1, 2, 4]);
  const known = new Map<number, boolean>();
  const explained = (until: number): boolean => {
    const isExplained = known.get(until) ?? isLinearizable(name, history, { ...options, until });
    known.set(until, isExplained);
    return isExplained;
  };
  let foundNarrow = false;
  let refutedWithReuse = false;
  let isInvalid = false;
  // There is only one key, so its verdict is that of the whole history.
  for (const part of partition(model, history)) {
    if (part.candidates.length === 0) continue;
    // In half of the rounds, the search with reuse effectively runs only after the narrow search.
    const effort = { narrowTo, reuseConfigurations: [seed % 2 === 0 ? reuseConfigurations : 1, reuseConfigurations] as const };
    const together = read((hosted) => searchHard(hosted, model, part, { ...limits, effort }));
    const expected = explained(history.length) ? 'valid' : 'invalid';
    if (together.verdict !== expected) wrong(`expected ${expected}, hard search returned ${together.verdict}`);
    const narrow = read((hosted) => search(hosted, model, part, { ...limits, narrowTo }));
    const reuse = withKernel((hosted) => search(hosted, model, part, { ...limits, reuse: true, configurations: reuseConfigurations }));
    isInvalid = expected === 'invalid';
    foundNarrow = narrow.verdict === 'valid';
    refutedWithReuse = reuse.verdict === 'invalid';
    if (foundNarrow && isInvalid) wrong(`found with ${narrowTo} configurations what is not there`);
    if (narrow.verdict === 'invalid' && narrow.certain && !isInvalid) wrong('a narrow search is certain and wrong');
    if (reuse.verdict === 'invalid' && explained((part.events[reuse.at]?.event ?? 0) + 1))
      wrong('refuted with reuse what can be explained');
    for (const result of [together, ...(narrow.verdict === 'invalid' ? [narrow] : [])]) {
      const flaw =
        result.reached === undefined ? undefined : flawOfReached(model, part, result.at, result.reached, result === together, explained);
      if (flaw !== undefined) wrong(flaw);
    }
  }
  return { verdict: isInvalid ? 'invalid' : 'valid', foundNarrow, refutedWithReuse };
}

interface FoundResult {
  readonly verdict: SearchResult['verdict'];
  readonly at: number;
  readonly certain: boolean;
  readonly reached?: Reached;
}

/** Reads the result at once, because what a search reached is lost when the kernel is used again. */
function read(find: (hosted: HostedKernel) => SearchResult): FoundResult {
  return withKernel((hosted) => {
    const result = find(hosted);
    if (result.verdict !== 'invalid') return { verdict: result.verdict, at: -1, certain: false };
    return { verdict: 'invalid', at: result.at, certain: result.certain, reached: result.reached() };
  });
}

/** The reported event must be the first, if it is certain; and each returned order must be a valid order of operations called before it. */
function flawOfReached<State>(
  model: Model<State>,
  part: Partition,
  at: number,
  reached: Reached,
  isCertain: boolean,
  explained: (until: number) => boolean,
): string | undefined {
  const event = part.events[at]?.event ?? 0;
  if (!explained(event)) return `blames event ${event}, and what comes before it cannot be explained`;
  if (isCertain && explained(event + 1)) return `blames event ${event}, which can be explained`;
  const { longest } = reached;
  const called = new Set(part.events.slice(0, at).map(({ candidate }) => candidate));
  const returned = part.events.slice(0, at).filter(({ isReturn }) => isReturn);
  if (new Set(longest).size !== longest.length) return 'the order holds an operation twice';
  if (longest.some((index) => !called.has(index))) return 'the order holds what was not called yet';
  if (returned.some(({ candidate }) => !longest.includes(candidate))) return 'the order leaves out what completed';
  for (const order of [longest, ...reached.states]) {
    let state: State | undefined = model.init;
    for (const [position, index] of order.entries()) {
      const candidate = part.candidates[index] as Partition['candidates'][number];
      const ended = returned.find((other) => other.candidate === index)?.event ?? Number.POSITIVE_INFINITY;
      if (order.slice(0, position).some((before) => (part.candidates[before]?.invoke ?? 0) > ended)) return 'the order breaks time';
      state = model.step(state as State, candidate.operation);
      if (state === undefined) return 'the order is not legal';
    }
  }
  return undefined;
}
