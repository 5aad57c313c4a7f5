/**
 * Finds the words of a command line that an interpreter reads as code, and the values that could change that code. Options are read as
 * `getopt` does, so `-tAc` ends with `-c`.
 */
import type { ActionDefinition } from '../system/index.ts';
import { namesIn } from './templates.ts';

/** A number, or a word like `red`, `2020-01-02` or `a@b.org`. Two dashes would begin a comment. */
const plainWord = /^(?!.*--)[\p{L}\p{N}_.@:+/-]+$/u;
/** A text that neither ends its quotes nor is expanded in them. */
const plainText = /^[^'"`\\$\p{Cc}]*$/u;
const inQuotes = /'[^']*'|"[^"]*"/g;

interface Interpreter {
  readonly name: RegExp;
  /** The options that take a script. */
  readonly script: RegExp;
  /** The options that take another value, in the same word or the next. */
  readonly valued?: RegExp;
  /** The options that take a value only in the same word. */
  readonly attached?: RegExp;
  /** Whether options may follow an operand. If not, the later words are arguments of the user's program. */
  readonly permutes?: true;
  /** Whether the script is the first operand, and its option only a flag, as in `sh -ce`. */
  readonly takesOperand?: true;
  /** Whether the script is SQL, which can use neither arguments nor variables of the command. */
  readonly readsSql?: true;
}

const interpreters: readonly Interpreter[] = [
  { name: /^(?:a|ba|da|m?k|z)?sh$/, script: /^-c$/, valued: /^(?:[-+][oO]|--rcfile|--init-file)$/, takesOperand: true },
  { name: /^python[\d.]*$/, script: /^-c$/, valued: /^-[WX]$/, attached: /^-m$/ },
  {
    name: /^node(?:js)?$/,
    script: /^(?:-[ep]|--eval|--print)$/,
    valued: /^(?:-[rC]|--(?:require|import|(?:experimental-)?loader|input-type|conditions|env-file|disable-warning|title))$/,
    takesOperand: true,
  },
  { name: /^ruby[\d.]*$/, script: /^-e$/, valued: /^-[rICE]$/, attached: /^-[FiWx]$/ },
  { name: /^perl[\d.]*$/, script: /^-[eE]$/, valued: /^-I$/, attached: /^-[CFimMx]$/ },
  { name: /^psql$/, script: /^(?:-c|--command)$/, valued: /^-[dfFhLopPRTUv]$/, permutes: true, readsSql: true },
  {
    name: /^(?:mysql|mariadb)$/,
    script: /^(?:-e|--execute|--init-command)$/,
    valued: /^-[DhPSu]$/,
    attached: /^-p$/,
    permutes: true,
    readsSql: true,
  },
  { name: /^su$/, script: /^(?:-c|--(?:session-)?command)$/, valued: /^-[gGsw]$/, permutes: true },
  // Other shells, like fish, mongosh and cqlsh.
  { name: /^\w*sh$/, script: /^(?:-[ce]|--command|--eval|--execute)$/, permutes: true },
];

/** A range of integers, or a list. */
export type Drawn = NonNullable<ActionDefinition['with']>[string];

/** The first of these placeholders that stands in a script of the command, and has a value that could be read as code there. */
export function findCode(words: readonly string[], values: ReadonlyMap<string, Drawn>): string | undefined {
  const ofScript = (script: string): string[] => namesIn(script).filter((name) => !isOnlyData(script, name, values.get(name) ?? []));
  return scriptsIn(words).flatMap(ofScript)[0];
}

function isOnlyData(script: string, name: string, values: Drawn): boolean {
  const isRangeOfIntegers = typeof values === 'string';
  const isQuoted = !namesIn(script.replace(inQuotes, ' ')).includes(name);
  return isRangeOfIntegers || values.every((value) => (isQuoted ? plainText : plainWord).test(String(value)));
}

/** The interpreter may stand anywhere, as in `timeout 5 sh -c`. */
export function scriptsIn(words: readonly string[]): string[] {
  return words.flatMap((word, i) => {
    const interpreter = findInterpreter(word);
    return interpreter === undefined ? [] : scriptsOf(interpreter, words.slice(i + 1));
  });
}

/** Completes the sentence "expected ..." for a placeholder that must leave the script of this command. */
export function adviceFor(words: readonly string[], placeholder: string): string {
  if (words.some((word) => findInterpreter(word)?.readsSql))
    return `${placeholder} as a parameter, not in a script: replace the command, as in sql: 'insert into t values (${placeholder})'`;
  return `${placeholder} as an argument, not in a script, as in [sh, -c, 'work "$1"', sh, '${placeholder}']`;
}

function findInterpreter(word: string): Interpreter | undefined {
  return interpreters.find(({ name }) => name.test(word.slice(word.lastIndexOf('/') + 1)));
}

function scriptsOf({ script, valued, attached, permutes, takesOperand }: Interpreter, args: readonly string[]): string[] {
  const scripts: string[] = [];
  const left = [...args];
  let awaitsOperand = false;
  for (let word = left.shift(); word !== undefined; word = left.shift()) {
    if (!/^[-+]/.test(word) && !permutes) return awaitsOperand ? [...scripts, word] : scripts;
    for (const { option, rest } of optionsIn(word)) {
      if (script.test(option) && takesOperand && !word.includes('=')) {
        awaitsOperand = true;
      } else if (script.test(option) || valued?.test(option)) {
        const value = rest || (left.shift() ?? '');
        if (script.test(option)) scripts.push(value);
        break;
      } else if (attached?.test(option)) {
        break;
      }
    }
  }
  return scripts;
}

/** The options that a word may hold, each with the text after it. */
function optionsIn(word: string): { option: string; rest: string }[] {
  if (word.startsWith('--')) {
    const [option = ''] = word.split('=');
    return [{ option, rest: word.slice(option.length + 1) }];
  }
  const [, sign, letters = ''] = /^([-+])(\w+)/.exec(word) ?? [];
  return [...letters].map((letter, i) => ({ option: `${sign}${letter}`, rest: word.slice(i + 2) }));
}
