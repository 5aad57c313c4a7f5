/** Removes secrets and the sender's paths from what goes into a bundle, and notes what the receiver must put in their place. */
import { isJsonObject, type Json, type Plan, parseJson } from '../../core/index.ts';
import { portablePlan, workingFolderMark } from '../../suite/index.ts';
import { reservedWords } from '../record/reserved-words.ts';
import { Secrets } from '../record/secrets.ts';
import { inputWithoutPaths, recordWithoutPaths } from './local-paths.ts';
import { isCode, type ProjectFile } from './project-files.ts';
import { isSecretName, maskWritten, REDACTED } from './written-secrets.ts';

/** A password like `postgres` also names programs and users. In a plan or description it is masked only where it is a password. */
const commonWord = /^(?:[a-z]{1,12}|.{1,5})$/;

export class Redactor {
  /** The plan for the bundle. */
  readonly plan: Plan;
  /** The places in the bundle that the plan names, or to which a path was changed. */
  readonly neededPaths: Set<string> = new Set();
  readonly #values: Set<string>;
  readonly #secrets: Secrets;
  readonly #withoutPaths: (text: string) => string;

  /** `files` are searched for secrets, and `secretValues` are further ones. */
  constructor(plan: Plan, files: readonly ProjectFile[], secretValues: readonly string[], runFolders: readonly string[]) {
    this.#values = new Set(secretValues);
    for (const { path, text } of files) maskWritten(text, isCode(path), (secret) => this.#values.add(secret));
    // A later setting may show that an earlier one holds a secret.
    this.plan = this.#redactPlan(this.#redactPlan(portablePlan(plan)));
    this.#secrets = new Secrets(Object.fromEntries([...this.#values].entries()), reservedWords(this.plan));
    this.#withoutPaths = recordWithoutPaths(runFolders);
  }

  /** `top`: the path from the description to the bundle's folder. */
  description({ path, text }: ProjectFile, top: string): string {
    return this.#input(text, isCode(path), top);
  }

  /** A line of JSON stays JSON, and keeps its spelling if it has nothing to hide. */
  line(text: string): string {
    const value = text.startsWith('{') ? parseJson(text) : undefined;
    if (value === undefined) return maskWritten(this.#secrets.mask(this.#withoutPaths(text)), false);
    const redacted = JSON.stringify(this.record(value));
    return redacted === JSON.stringify(value) ? text : redacted;
  }

  /** For data that the run has recorded. */
  record<T>(value: T): T {
    const withoutPaths = mapTexts(value, (text) => this.#withoutPaths(text));
    return mapTexts(this.#secrets.maskValue(withoutPaths), (text, name) => (isSecretName(name) ? REDACTED : maskWritten(text, false)));
  }

  #redactPlan(plan: Plan): Plan {
    const setting = (text: string, name: string): string => this.#setting(text, name);
    const system = { ...plan.system, args: mapTexts(plan.system.args, setting), config: mapTexts(plan.system.config, setting) };
    return { ...plan, system, workload: mapTexts(plan.workload, setting), faults: mapTexts(plan.faults, setting) };
  }

  #setting(text: string, name: string): string {
    if (text === '' || text === REDACTED) return text;
    if (isSecretName(name)) {
      this.#values.add(text);
      return REDACTED;
    }
    const redacted = this.#input(text, false, workingFolderMark);
    for (const path of redacted.split(`${workingFolderMark}/`).slice(1)) this.neededPaths.add(path);
    return redacted;
  }

  #input(text: string, isSource: boolean, top: string): string {
    const withoutPaths = inputWithoutPaths(text, top, (path) => this.neededPaths.add(path));
    const longestFirst = [...this.#values].filter((value) => !commonWord.test(value)).sort((a, b) => b.length - a.length);
    const masked = longestFirst.reduce((rest, value) => rest.replaceAll(value, REDACTED), withoutPaths);
    return maskWritten(masked, isSource, (secret) => this.#values.add(secret));
  }
}

/** Changes each text in JSON, keys included. `name` is the key of the text, or the option before it in a list. */
function mapTexts<T>(value: T, change: (text: string, name: string) => string): T {
  const visit = (item: Json, name: string): Json => {
    if (typeof item === 'string') return change(item, name);
    if (Array.isArray(item)) return item.map((each, i) => visit(each, isOption(item[i - 1]) ? item[i - 1] : name));
    if (!isJsonObject(item)) return item;
    return Object.fromEntries(Object.entries(item).map(([key, each]) => [key.includes('/') ? change(key, '') : key, visit(each, key)]));
  };
  return visit(value as Json, '') as T;
}

function isOption(item: unknown): boolean {
  return typeof item === 'string' && /^--?[\w.-]+$/.test(item);
}
