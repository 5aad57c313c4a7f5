/** Removes secrets and the sender's paths from what goes into a bundle, and notes what the receiver must put in their place. */
import {
  type CallStories,
  defined,
  isJsonObject,
  type Json,
  type NodeId,
  type Plan,
  parseJson,
  type RunVerdict,
} from '../../core/index.ts';
import {
  BundleSecrets,
  BundleStories,
  type DescriptionFile,
  lineShape,
  optionName,
  type Secrets,
  type Shape,
  verdictShape,
} from '../../secrets/index.ts';
import { portablePlan, workingFolderMark } from '../../suite/index.ts';
import { declarationsOf } from '../record/declarations.ts';
import { inputWithoutPaths, recordWithoutPaths } from './local-paths.ts';
import { isCode, type ProjectFile } from './project-files.ts';

export class Redactor {
  /** The plan for the bundle. */
  readonly plan: Plan;
  /** The places in the bundle that the plan names, or to which a path was changed. */
  readonly neededPaths: Set<string> = new Set();
  readonly #secrets: BundleSecrets;
  readonly #record: Secrets;
  readonly #stories: BundleStories;
  readonly #withoutPaths: (text: string) => string;

  /** `files` are searched for secrets, and `secretValues` are further ones. */
  constructor(plan: Plan, files: readonly ProjectFile[], secretValues: readonly string[], runFolders: readonly string[]) {
    this.#secrets = new BundleSecrets(files.map(asDescription), secretValues);
    // A later setting may show that an earlier one holds a secret.
    this.plan = this.#redactPlan(this.#redactPlan(portablePlan(plan)));
    this.#record = this.#secrets.forRecord(declarationsOf(this.plan));
    this.#stories = new BundleStories(this.#record);
    this.#withoutPaths = recordWithoutPaths(runFolders);
  }

  get leftOutBodyCount(): number {
    return this.#stories.leftOutCount;
  }

  /** `top`: the path from the description to the bundle's folder. */
  description({ path, text }: ProjectFile, top: string): string {
    const withoutPaths = inputWithoutPaths(text, top, (moved) => this.neededPaths.add(moved));
    return this.#secrets.description(asDescription({ path, text: withoutPaths }));
  }

  /** A line of JSON stays JSON, and keeps its spelling if it has nothing to hide. */
  line(text: string, shape: Shape | 'history'): string {
    const value = text.startsWith('{') ? parseJson(text) : undefined;
    if (value === undefined) return this.#record.mask(this.#withoutPaths(text));
    const local = text.includes('/') ? mapTexts(value, this.#withoutPaths) : value;
    const redacted = JSON.stringify(shape === 'history' ? this.#record.maskEvent(local) : this.#record.maskValue(local, shape));
    return redacted === text || redacted === JSON.stringify(value) ? text : redacted;
  }

  /** A whole log is masked as the run masks it, because an earlier release has not. */
  openLog(node: NodeId): (text: string, number: number) => string {
    const filter = this.#record.openLogFilter(node);
    return (text, number) => this.line(filter(text, number), lineShape);
  }

  verdict(verdict: RunVerdict): RunVerdict {
    return this.#record.maskValue(mapTexts(verdict, this.#withoutPaths), verdictShape);
  }

  stories(calls: CallStories): CallStories {
    return this.#stories.stories(mapTexts(calls, this.#withoutPaths));
  }

  /** The names of invariants are syntax: they must match those of the description. */
  #redactPlan(plan: Plan): Plan {
    const setting = (text: string, name: string): string => this.#setting(text, name);
    const system = { ...plan.system, args: mapTexts(plan.system.args, setting), config: mapTexts(plan.system.config, setting) };
    const workload = { ...mapTexts(plan.workload, setting), ...defined({ invariants: plan.workload.invariants }) };
    return { ...plan, system, workload, faults: mapTexts(plan.faults, setting) };
  }

  #setting(text: string, name: string): string {
    const masked = this.#secrets.setting(text, name);
    const redacted = inputWithoutPaths(masked, workingFolderMark, (path) => this.neededPaths.add(path));
    for (const path of redacted.split(`${workingFolderMark}/`).slice(1)) this.neededPaths.add(path);
    return redacted;
  }
}

function asDescription(file: ProjectFile): DescriptionFile {
  return { ...file, isCode: isCode(file.path) };
}

/** Changes each text in JSON, and each key that may be a path. `name` is the key of the text, or the option before it in a list. */
function mapTexts<T>(value: T, change: (text: string, name: string) => string): T {
  const visit = (item: Json, name: string): Json => {
    if (typeof item === 'string') return change(item, name);
    if (Array.isArray(item)) return item.map((each, i) => visit(each, optionName(item[i - 1]) ?? name));
    if (!isJsonObject(item)) return item;
    return Object.fromEntries(Object.entries(item).map(([key, each]) => [key.includes('/') ? change(key, '') : key, visit(each, key)]));
  };
  return visit(value as Json, '') as T;
}
