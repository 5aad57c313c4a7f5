/** A table does not say whether a cell of digits is a number. Its value columns share the answer, because reads are compared with writes. */
import { listed } from '../formats/fields.ts';

/** Gives a cell its value. `parsed` is the cell as JSON, and `source` names its column and operation. */
export type Typed = (cell: string, parsed: unknown, source: string) => unknown;

export const allAsText: Typed = (cell, parsed) => (typeof parsed === 'number' ? cell : parsed);

/** Keeps different cells apart. A number in its shortest spelling still equals one in a list or in `--init`. */
export const asSpelled: Typed = (cell, parsed) =>
  typeof parsed === 'number' && (String(parsed) !== cell || isHuge(parsed)) ? cell : parsed;

/** Reads cells as numbers, and notes what that loses. Each source may print in its own way, as when `1.5` is read back as `1.50`. */
export class Numerals {
  /** Two cells of one source that are the same number, such as `1.1` and `1.10`. */
  lossy: string | undefined;
  /** The same for `1` and `1.0`, which is also how one program prints an integer and a float. */
  ambiguous: string | undefined;
  private readonly cells = new Map<string, Map<number, string>>();
  private readonly listedStrings = new Set<string>();
  /** The file quotes its strings as JSON, or has numbers in lists. */
  showsTypes = false;

  readonly add: Typed = (cell, parsed, source) => {
    this.showsTypes ||= cell.startsWith('"');
    if (Array.isArray(parsed)) this.addList(parsed);
    if (typeof parsed !== 'number') return parsed;
    if (isHuge(parsed)) return cell;
    const cells = this.cells.get(source) ?? new Map<number, string>();
    const earlier = cells.get(parsed) ?? cell;
    this.cells.set(source, cells.set(parsed, cell));
    if (earlier === `${cell}.0` || cell === `${earlier}.0`) this.ambiguous ??= listed([earlier, cell]);
    else if (earlier !== cell) this.lossy ??= listed([earlier, cell]);
    return parsed;
  };

  /** Whether a cell such as `7` comes back as `["7"]`. */
  get areListedAsText(): boolean {
    return !this.showsTypes && [...this.cells.values()].some((cells) => [...cells.values()].some((cell) => this.listedStrings.has(cell)));
  }

  private addList(items: readonly unknown[]): void {
    for (const item of items) {
      if (typeof item === 'string') this.listedStrings.add(item);
      this.showsTypes ||= typeof item === 'number';
    }
  }
}

/** Long integers are parsed exactly, so this is a cell with an exponent, such as the hexadecimal `12e345`. */
function isHuge(number: number): boolean {
  return Math.abs(number) > Number.MAX_SAFE_INTEGER;
}
