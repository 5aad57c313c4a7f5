import { Lines, ParseError, parseJsonLine, type Unit } from './formats/event.ts';
import type { ParsedEvent } from './history.ts';
import type { Model, Reduction } from './model.ts';

export interface DeprecatedColumnFields {
  /** @deprecated Use `indexes`. Whether every event has an `index`. */
  readonly isIndexed: boolean;
}

/** The reduction of a model under either name. The old name wins, so that `{ ...queue, forgetting }` replaces that of `queue`. */
export function reductionOf<State>(model: Model<State>): Reduction | undefined {
  return 'forgetting' in model ? model.forgetting : model.reduction;
}

/** Adds `forgetting` to a built-in model. The property is not enumerable, so that `{ ...queue, reduction }` does not inherit it. */
export function addDeprecatedFields(model: Model): Model {
  return model.reduction === undefined ? model : Object.defineProperty(model, 'forgetting', { value: model.reduction });
}

/**
 * Reads the events in some lines of a JSONL file. `lines` must increase. Calls `each` with the position in `lines`, and returns false if
 * one of the lines is missing or holds no event.
 * @deprecated Use `eventAt`, and `nodes` and `indexes` of the `ColumnHistory`.
 */
export function readNamedLines(
  chunks: Iterable<Uint8Array>,
  lines: ArrayLike<number>,
  each: (place: number, event: ParsedEvent) => void,
): boolean {
  let place = 0;
  for (const event of eventsIn(chunks, (line) => line === lines[place])) {
    each(place, event);
    place += 1;
    if (place === lines.length) break;
  }
  return place === lines.length;
}

/** Ends early at malformed input. */
function* eventsIn(chunks: Iterable<Uint8Array>, isWanted: (line: number) => boolean): Generator<ParsedEvent> {
  try {
    for (const unit of decodeLines(chunks)) if (isWanted(unit.line)) yield parseJsonLine(unit);
  } catch (error) {
    if (!(error instanceof ParseError || error instanceof TypeError)) throw error;
  }
}

function* decodeLines(chunks: Iterable<Uint8Array>): Generator<Unit> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const splitter = new Lines();
  for (const chunk of chunks) yield* splitter.push(decoder.decode(chunk, { stream: true }));
  yield* splitter.push(`${decoder.decode()}\n`);
}
