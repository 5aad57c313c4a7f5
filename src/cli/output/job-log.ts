/**
 * Output for people, in a terminal or in the log of a CI job: details that a CI system folds, and text from nodes that must not act as
 * CI commands.
 */
import { relative } from 'node:path';

type FoldingLog = 'github' | 'gitlab' | 'buildkite';

/** The CI system of the current log, if it can fold lines. Undefined for any other system, and for a terminal. */
function foldingLog(): FoldingLog | undefined {
  if (process.env['GITHUB_ACTIONS'] === 'true') return 'github';
  if (process.env['GITLAB_CI'] === 'true') return 'gitlab';
  return process.env['BUILDKITE'] === 'true' ? 'buildkite' : undefined;
}

/** Whether `folded` folds anything here. */
export function canFold(): boolean {
  return foldingLog() !== undefined;
}

let foldedCount = 0;

/**
 * Lines below a title that stays visible, folded if the log supports it. The fold is written at once, so that no
 * other output gets into it. `body` may be the result of `forPeople` or commands, and ends with a newline.
 */
export function folded(title: string, body: string): string {
  const log = foldingLog();
  switch (log) {
    case 'github':
      return `::group::${escapeForLog(title).replaceAll('%', '%25')}\n${body}::endgroup::\n`;
    case 'gitlab': {
      foldedCount += 1;
      const name = `faultline_${process.pid}_${foldedCount}`;
      const seconds = Math.floor(Date.now() / 1000);
      return `\x1b[0Ksection_start:${seconds}:${name}[collapsed=true]\r\x1b[0K${title}\n${body}\x1b[0Ksection_end:${seconds}:${name}\r\x1b[0K\n`;
    }
    // A group ends where the next one begins.
    case 'buildkite':
      return `--- ${title}\n${body}`;
    case undefined:
      return `${title}\n${body}`;
    default:
      return log satisfies never;
  }
}

/** Text that stays visible, even after folded text. */
export function unfolded(text: string): string {
  return foldingLog() === 'buildkite' ? `+++ ${text}` : text;
}

/**
 * Makes text safe for the log of a CI system: if a line of a node's output looks like a command or a group of the log, it is shown but has
 * no effect. GitHub's runner finds `::command` after leading blanks, and `##[command]` anywhere in a line.
 */
export function escapeForLog(text: string): string {
  switch (foldingLog()) {
    case 'github':
      return text.replace(leadingColons, '$1\\::').replaceAll('##[', '##\\[');
    case 'buildkite':
      return text.replace(/^(---|\+\+\+|~~~|\^\^\^)/gm, ' $1');
    // GitLab's commands begin with an escape character, which all texts show in escaped form.
    default:
      return text;
  }
}

let isOwnWrite = false;

/**
 * From now on, all that is written to standard error passes `escapeForLog`: warnings that quote a node, the output of `--log-stderr`, and
 * whatever a user's module prints.
 */
export function escapeStandardError(): void {
  if (foldingLog() === undefined) return;
  const write = process.stderr.write.bind(process.stderr) as (chunk: string | Uint8Array, ...rest: unknown[]) => boolean;
  process.stderr.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean =>
    write(isOwnWrite ? chunk : escapeForLog(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString()), ...rest);
}

/** For text with our own commands, whose other parts have been escaped. */
export const standardError = {
  write(text: string): void {
    isOwnWrite = true;
    try {
      process.stderr.write(text);
    } finally {
      isOwnWrite = false;
    }
  },
};

/** For the runner, U+0085 is a blank too. */
const leadingColons = /^((?:[^\S\r\n]|\u0085)*)::/gm;

/** Like `escapeForLog` for a document on standard output. It uses the escapes of the format, so a parser reads the same values. */
export function escapeDocument(format: 'json' | 'xml', text: string): string {
  if (foldingLog() !== 'github') return text;
  return format === 'json' ? text.replaceAll('##[', '##\\u005b') : text.replace(leadingColons, '$1&#58;:').replaceAll('##[', '##&#91;');
}

/** The run, with its folder as a path relative to the working folder. */
export function withRelativeDir<T extends { readonly dir?: string }>(run: T): T {
  return run.dir === undefined ? run : { ...run, dir: relative('', run.dir) || '.' };
}
