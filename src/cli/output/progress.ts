/**
 * What a long command shows on standard error while it goes on: one redrawn line on a terminal, separate lines elsewhere. The first Ctrl-C
 * asks for an orderly end, and another one at least a second later exits immediately.
 */
import type { Ms } from '../../core/index.ts';
import { watchSignals } from '../ending.ts';
import { escapeForLog } from './job-log.ts';
import { wrappedFor } from './terminal-style.ts';

/** On a terminal, the progress line is redrawn at this interval. */
const TERMINAL_PROGRESS_MS: Ms = 250;
/** Elsewhere every line stays in the log. The first one comes after this time, later ones after six times as long. */
const PLAIN_PROGRESS_MS: Ms = 5000;
const PLAIN_PROGRESS_EVERY = 6;

/** Used if the terminal does not report its width. */
const WIDTH_UNKNOWN = 80;
const WIDTH_PLAIN = 200;

/** Undefined if there is nothing to show at the moment. */
type ProgressLine = (style: { readonly color: boolean; readonly width: number }) => string | undefined;

export interface Progress {
  readonly isTerminal: boolean;
  /** Aborted by the first Ctrl-C, with a text as the reason. */
  readonly signal: AbortSignal;
  /** From now on, `line` is called whenever the progress is shown. */
  show(line: ProgressLine): void;
  /** Prints a line that stays. */
  print(text: string): void;
  clear(): void;
}

/** Shows progress and handles signals until `act` has settled. */
export async function withProgress<Result>(act: (progress: Progress) => Promise<Result>): Promise<Result> {
  const isTerminal = process.stderr.isTTY === true;
  const stop = new AbortController();
  let line: ProgressLine | undefined;
  let isDrawn = false;
  let tickCount = 0;
  const ticker = setInterval(tick, isTerminal ? TERMINAL_PROGRESS_MS : PLAIN_PROGRESS_MS);
  const signals = watchSignals((signal) => {
    print(`${signal}: stopping; once more to exit immediately`);
    stop.abort(`interrupted by ${signal}`);
  });
  try {
    return await act({ isTerminal, signal: stop.signal, show, print, clear });
  } finally {
    clearInterval(ticker);
    clear();
    signals.close();
  }

  function tick(): void {
    if (!isTerminal && tickCount++ % PLAIN_PROGRESS_EVERY !== 0) return;
    const text = line?.({
      color: isTerminal && (process.env['NO_COLOR'] ?? '') === '',
      width: isTerminal ? process.stderr.columns || WIDTH_UNKNOWN : WIDTH_PLAIN,
    });
    if (text === undefined) return;
    process.stderr.write(isTerminal ? `\r\x1b[2K${text}` : `${escapeForLog(text)}\n`);
    isDrawn = isTerminal;
  }

  function show(next: ProgressLine): void {
    line = next;
  }

  function print(text: string): void {
    clear();
    process.stderr.write(`${wrappedFor(process.stderr, escapeForLog(text))}\n`);
  }

  function clear(): void {
    if (isDrawn) process.stderr.write('\r\x1b[2K');
    isDrawn = false;
  }
}
