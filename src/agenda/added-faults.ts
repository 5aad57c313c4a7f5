/** Which of the faults that scenarios want a run may add to those of the user. */
import { type LackingFault, orUndefined, randomFaults as ourFaults, type RandomFault } from '../core/index.ts';
import type { FaultShape } from '../scenarios/index.ts';
import { type Subject, systemShapeOf } from './subject.ts';

/** What the system can have in its world, on this machine. */
export interface FaultSubject extends Subject {
  /** Whether it keeps its writes if all nodes stop. */
  readonly isDurable: boolean;
  readonly support: {
    readonly randomFaults: ReadonlyMap<string, RandomFault>;
    readonly messages: boolean;
    tolerates(kind: string): boolean;
  };
  /** Undefined if the random fault of this name can take effect. */
  whyImpossible(name: string): string | undefined;
}

/** It breaks nothing, so neither `tolerates` nor `defaultFaults` rules it out. */
const PAUSE_OF_LOAD = 'pause-load';

export class AddedFaults {
  /** The kinds of the faults that the user has named, or of the defaults. */
  readonly chosenKinds: readonly string[];
  readonly #subject: FaultSubject;
  readonly #hasDefaultFaults: boolean;
  readonly #added = new Set<string>();
  readonly #ofDatabases = new Set<string>();
  #pausesLoad = false;

  constructor(subject: FaultSubject, chosen: readonly string[], hasDefaultFaults: boolean) {
    this.#subject = subject;
    this.#hasDefaultFaults = hasDefaultFaults;
    this.chosenKinds = chosen.flatMap((name) => this.#kindOf(name) ?? []);
  }

  /** Those of the databases follow the others, with the system's own first. */
  get names(): string[] {
    const own = Object.keys(this.#ownFaults).filter((name) => this.#ofDatabases.has(name));
    return [...new Set([...this.#added, ...own, ...this.#ofDatabases, ...(this.#pausesLoad ? [PAUSE_OF_LOAD] : [])])];
  }

  shapeWith(hasFailovers: boolean): FaultShape {
    const own = Object.entries(this.#ownFaults).map(([name, { purpose, liarsMax, mayOverlap }]) => ({
      name,
      purpose,
      isLie: liarsMax !== undefined,
      mayOverlap: mayOverlap === true,
    }));
    return {
      ...systemShapeOf(this.#subject),
      hasFailovers,
      mayStopAll: this.#subject.isDurable && this.chosenKinds.includes('kill'),
      canCutPower: this.#whyWithheldFromDatabases('power-cut-all') === undefined,
      losesMessages: this.#subject.support.messages,
      hasSnapshots: own.some(({ purpose }) => purpose === 'snapshot'),
      ownFaults: this.#hasDefaultFaults ? own : [],
    };
  }

  /** `isRequested`: the user has asked for these, so `defaultFaults` need not list them. */
  add(wanted: readonly string[], isRequested = false): void {
    for (const name of wanted) if (this.#whyWithheld(name, isRequested) === undefined) this.#added.add(name);
  }

  /** Like `add`, but a fault of the system that has the name of one of ours is not meant. */
  addOurs(wanted: readonly string[]): void {
    this.#pausesLoad ||= wanted.some((name) => this.#isPauseOfLoad(name));
    this.add(wanted.filter((name) => name !== PAUSE_OF_LOAD && !Object.hasOwn(this.#ownFaults, name)));
  }

  /** Returns those that it could not add. */
  addForDatabases(wanted: readonly string[]): LackingFault[] {
    const lacking: LackingFault[] = [];
    for (const fault of wanted) {
      if (this.#isPauseOfLoad(fault)) {
        this.#pausesLoad = true;
        continue;
      }
      const why = this.#whyWithheldFromDatabases(fault);
      if (why === undefined) this.#ofDatabases.add(fault);
      // The goal of a system's own fault already says why it did not come.
      else if (ourFaults.has(fault)) lacking.push({ fault, why });
    }
    return lacking;
  }

  get #ownFaults(): NonNullable<Subject['system']['catalog']['faults']> {
    return this.#subject.system.catalog.faults ?? {};
  }

  #isPauseOfLoad(name: string): boolean {
    return name === PAUSE_OF_LOAD && !Object.hasOwn(this.#ownFaults, name);
  }

  /** These scenarios also get a default fault that a suite has not named. */
  #whyWithheldFromDatabases(name: string): string | undefined {
    const { support, plan, system } = this.#subject;
    const minNodes = support.randomFaults.get(name)?.minNodes ?? 1;
    if (minNodes > plan.system.nodes.length) return `it needs ${minNodes} nodes`;
    return this.#whyWithheld(name, system.catalog.defaultFaults?.includes(name) === true);
  }

  #whyWithheld(name: string, isListed: boolean): string | undefined {
    const { support, system, whyImpossible } = this.#subject;
    const kind = this.#kindOf(name);
    if (kind === undefined) return 'the system cannot have it';
    if (!support.tolerates(kind)) return '`tolerates` does not allow it';
    const isAllowed = system.catalog.defaultFaults === undefined || isListed || this.chosenKinds.includes(kind);
    return isAllowed ? whyImpossible(name) : '`defaultFaults` does not list it';
  }

  /** Undefined if the fault is unknown, or finds no targets among so few nodes, like a partition of one. */
  #kindOf(name: string): string | undefined {
    const { support, plan } = this.#subject;
    return orUndefined(() => support.randomFaults.get(name)?.draw(1, name, plan.system.nodes, false).kind);
  }
}
