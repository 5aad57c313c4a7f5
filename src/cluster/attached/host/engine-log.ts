/** Joins the output of several calls of `docker logs --timestamps`, so that each line is passed on once. */

const linePattern = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)(?: (.*))?$/s;

interface Line {
  /** As the engine writes it. */
  readonly stamp: string;
  readonly timeNs: bigint;
  readonly text: string;
}

export class EngineLog {
  readonly #passOn: (text: string) => void;
  #latest: Line | undefined;
  /** Earlier calls have printed the lines up to this time. */
  #knownUntilNs = -1n;

  constructor(passOn: (text: string) => void) {
    this.#passOn = passOn;
  }

  /** Notes a line from before the run. */
  skip(output: string): void {
    this.#read(output);
  }

  /** Returns the options with which the next call continues. */
  resume(): string {
    if (this.#latest === undefined) return '';
    this.#knownUntilNs = this.#latest.timeNs;
    return `--since ${this.#latest.stamp}`;
  }

  add(output: string): void {
    const line = this.#read(output);
    if (line !== undefined && line.timeNs > this.#knownUntilNs) this.#passOn(line.text);
  }

  /** Undefined for a message of the engine itself. The lines of standard output and standard error may overtake each other. */
  #read(output: string): Line | undefined {
    const [, seconds, fraction, zone, text = ''] = linePattern.exec(output) ?? [];
    const secondsMs = Date.parse(`${seconds}${zone}`);
    if (Number.isNaN(secondsMs)) return undefined;
    const stamp = `${seconds}${fraction === undefined ? '' : `.${fraction}`}${zone}`;
    const line = { stamp, timeNs: BigInt(secondsMs) * 1_000_000n + BigInt((fraction ?? '').padEnd(9, '0')), text };
    if (this.#latest === undefined || line.timeNs > this.#latest.timeNs) this.#latest = line;
    return line;
  }
}
