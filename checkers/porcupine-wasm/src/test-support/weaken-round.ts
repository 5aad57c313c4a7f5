import { type HistoryEvent, partition } from '../history.ts';
import { leadsNowhere } from '../minimize/cut-out.ts';
import { behaviours, Dropping } from '../minimize/droppable.ts';
import { minimize } from '../minimize/index.ts';
import { assemble, endedAt, type Piece, Proof, piecesOf, widened, withoutOutcome } from '../minimize/piece.ts';
import { forget, removableSubjects } from '../minimize/reduce.ts';
import type { Model } from '../model.ts';
import { isLinearizable, type ModelName } from './brute-force.ts';
import { configureModel, drawHistory, drawOptions, FuzzError } from './fuzz-round.ts';
import { type RandomNumber, randomFrom } from './random-number.ts';

export type Weakening = 'ended' | 'widened' | 'unknown' | 'observation' | 'dropped' | 'forgotten' | 'cut out' | 'unanswered';

/** Number of successive weakenings of one history. */
const weakeningsInARow = 6;

/**
 * Weakens one random history at random if it is valid by trying every order; it must stay valid, otherwise this throws FuzzError. Returns
 * the applied weakenings, none if the history was invalid. `withHints`: see `withoutHints`.
 */
export function weakenRound(name: ModelName, seed: number, withHints = true): readonly Weakening[] {
  const random = randomFrom(seed);
  const options = drawOptions(random, name);
  const history = drawHistory(random, name, options.init);
  const wrong = (message: string, events: readonly HistoryEvent[]): never => {
    const what = `${message}, with ${JSON.stringify(options)}: ${JSON.stringify(events)}`;
    throw new FuzzError(name, seed, what, history, 'minima ');
  };
  const model = withHints ? configureModel(name, options) : withoutHints(configureModel(name, options));
  const isValid = (events: readonly HistoryEvent[]): boolean => isLinearizable(name, events, options);
  if (!isValid(history)) return [];
  const minimum = minimize(model, history);
  if (minimum !== undefined) wrong('a valid history has a minimum', minimum.events);
  const applied: Weakening[] = [];
  let pieces = piecesOf(history, partition(model, history)[0]);
  for (let steps = 0; steps < weakeningsInARow && pieces.length > 0; steps += 1) {
    const weakened = weakenOne(random, model, pieces, history);
    if (weakened === undefined) continue;
    applied.push(weakened.by);
    pieces = weakened.pieces;
    const { events } = assemble(pieces, history);
    if (!isValid(events)) wrong(`${applied.join(', ')} made a valid history invalid`, events);
  }
  return applied;
}

/** The model without `classes`, `observes`, `effect` and `collection`, so that weakenings cannot rely on them. */
export function withoutHints(model: Model): Model {
  const { classes: _, observes: __, effect: ___, collection: ____, ...plain } = model;
  return plain;
}

function weakenOne(
  random: RandomNumber,
  model: Model,
  pieces: readonly Piece[],
  history: readonly HistoryEvent[],
): { by: Weakening; pieces: Piece[] } | undefined {
  const index = Math.floor(random() * pieces.length);
  const piece = pieces[index] as Piece;
  const other = pieces[Math.floor(random() * pieces.length)] as Piece;
  const replaced = (by: Weakening, next: Piece | undefined) => (next === undefined ? undefined : { by, pieces: pieces.with(index, next) });
  switch (Math.floor(random() * 10)) {
    case 0:
      return { by: 'ended', pieces: endedAt(model, pieces, Math.floor(random() * history.length)) };
    case 1:
      return replaced('widened', widened(model, piece, other.from, other.to));
    case 2:
      return replaced('unknown', withoutOutcome(model, piece));
    case 3:
      return piece.observes ? { by: 'observation', pieces: pieces.filter((one) => one !== piece) } : undefined;
    case 4: {
      const chosen = removableSubjects(model, pieces).filter(() => random() < 0.5);
      const less = forget(model, pieces, chosen);
      return less.forgotten.length === 0 ? undefined : { by: 'forgotten', pieces: [...less.pieces] };
    }
    case 5: {
      const until = Math.floor(random() * (history.length + 1));
      const since = Math.floor(random() * until);
      // Includes some operations that have not returned by then, which must not be cut out.
      const isOver = ({ to }: Piece): boolean => to < until || random() < 0.1;
      const gone = new Set(pieces.filter((piece) => piece.from >= since && piece.from < until && random() < 0.9 && isOver(piece)));
      if (!leadsNowhere(model, pieces, gone, until)) return undefined;
      return { by: 'cut out', pieces: pieces.filter((one) => !gone.has(one)) };
    }
    case 6: {
      const needed = new Set(pieces.filter(() => random() < 0.5).map(({ invoke }) => invoke));
      const proof = new Proof(model, history, Number.POSITIVE_INFINITY, {}, needed);
      return { by: 'unanswered', pieces: [...proof.withoutOtherAnswers(pieces)] };
    }
    default: {
      const sorted = [...pieces].sort((a, b) => a.from - b.from);
      const known = behaviours(model, sorted);
      if (known === undefined) return undefined;
      const dropping = new Dropping(sorted, new Set(), known);
      const dropped = dropping.drop([...sorted.keys()].filter(() => random() < 0.5));
      return dropped.length === 0 ? undefined : { by: 'dropped', pieces: dropping.left() };
    }
  }
}
