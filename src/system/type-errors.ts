/**
 * A function that reads a node's answers may throw a TypeError for two reasons: a mistake in its code, or an answer of an unusual form, as a
 * fault may cause. The error does not show which, so this file decides by when the function threw, and by whether it ever worked.
 */
import { type FaultlineError, getOrInsert, type NodeId } from '../core/index.ts';

/** One call of a function that reads a node's answer. */
export interface Reading {
  /** The name of the function, for messages. */
  readonly name: string;
  /** Calls with the same subject run the same code, such as all attempts of one kind of operation. */
  readonly subject: string;
  readonly node?: NodeId | undefined;
  /** Set for an attempt of a client: the kind of its operation. */
  readonly operation?: string;
  /** A probe also gets the answers of a node that is still starting or electing, and is repeated until it works. */
  readonly isProbe?: true;
}

/** `undisturbed`: no fault has begun, and no node has ended. `calm`: no fault is active now. */
export interface RunMoment {
  readonly faults: 'undisturbed' | 'calm' | 'in-force';
  readonly isUnderLoad: boolean;
}

/** A TypeError that did not end the run. Without a node, it may have come at any. */
export interface ExcusedError {
  readonly reading: Reading;
  readonly failure: FaultlineError;
}

interface Subject {
  hasWorked: boolean;
  /** The first error while no fault was active. */
  whileCalm?: ExcusedError;
  /** The error of the last call for each node, if that call threw. */
  readonly lasting: Map<NodeId | undefined, RunMoment & ExcusedError>;
}

/** What the clients got from one node after the load. */
interface LateAttempts {
  errorCount: number;
  /** Since the last error. */
  timeoutCount: number;
}

/** The end of a phase may cut one attempt short, so a single timeout shows nothing. */
const TIMEOUTS_MIN = 2;

/** The TypeErrors of one run. */
export class TypeErrors {
  readonly #moment: () => RunMoment;
  readonly #subjects = new Map<string, Subject>();
  readonly #lateAttempts = new Map<NodeId | undefined, LateAttempts>();

  constructor(moment: () => RunMoment) {
    this.#moment = moment;
  }

  /** Notes the error. Returns whether the node's answer may have caused it. */
  excuses(reading: Reading, failure: FaultlineError): boolean {
    const { subject, node, isProbe } = reading;
    const moment = this.#moment();
    const known = this.#subject(subject);
    if (moment.faults !== 'in-force') known.whileCalm ??= { reading: { ...reading, node: undefined }, failure };
    known.lasting.set(node, { ...moment, reading, failure });
    if (reading.operation !== undefined && !moment.isUnderLoad) {
      const errorCount = (this.#lateAttempts.get(node)?.errorCount ?? 0) + 1;
      this.#lateAttempts.set(node, { errorCount, timeoutCount: 0 });
    }
    return isProbe === true || moment.faults !== 'undisturbed';
  }

  /** Notes a call that ended in any other way. */
  returned({ subject, node }: Reading, hasWorked: boolean): void {
    const known = this.#subject(subject);
    known.hasWorked ||= hasWorked;
    known.lasting.delete(node);
  }

  /** Notes an attempt of a client that got no answer in time. */
  timedOut(node: NodeId): void {
    const late = this.#lateAttempts.get(node);
    if (late !== undefined) late.timeoutCount += 1;
  }

  /** At the end of a run: the error of a function that threw without a fault, and either never worked or did not work again. */
  mistake(): FaultlineError | undefined {
    return (this.#neverWorked()[0] ?? this.#lasting().find(({ faults }) => faults === 'undisturbed'))?.failure;
  }

  /** At the end of a run: the errors that did not go away after the load, or ever. They may be why a node seemed not to recover. */
  doubts(): ExcusedError[] {
    const all = [...this.#lasting().filter(({ isUnderLoad, reading }) => !isUnderLoad && !this.#isStray(reading)), ...this.#neverWorked()];
    // The check of liveness itself knows which probes threw.
    return all.filter(({ reading }) => reading.isProbe !== true);
  }

  /** A single error of a client does not explain why its node then stayed silent. */
  #isStray({ operation, node }: Reading): boolean {
    const late = operation === undefined ? undefined : this.#lateAttempts.get(node);
    return late?.errorCount === 1 && late.timeoutCount >= TIMEOUTS_MIN;
  }

  #neverWorked(): ExcusedError[] {
    return [...this.#subjects.values()].flatMap(({ hasWorked, whileCalm }) => (hasWorked ? [] : (whileCalm ?? [])));
  }

  #lasting() {
    return [...this.#subjects.values()].flatMap(({ lasting }) => [...lasting.values()]);
  }

  #subject(name: string): Subject {
    return getOrInsert(this.#subjects, name, () => ({ hasWorked: false, lasting: new Map() }));
  }
}
