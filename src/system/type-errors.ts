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
  readonly node?: NodeId;
  /** A probe also gets the answers of a node that is still starting or electing, and is repeated until it works. */
  readonly isProbe?: true;
}

/** `undisturbed`: no fault has begun, and no node has ended. `calm`: no fault is in force now. */
export interface RunMoment {
  readonly faults: 'undisturbed' | 'calm' | 'in-force';
  readonly isUnderLoad: boolean;
}

interface Subject {
  hasWorked: boolean;
  /** The first error while no fault was in force. */
  whileCalm?: FaultlineError;
  /** The error of the last call for each node, if that call threw. */
  readonly lasting: Map<NodeId | undefined, RunMoment & { readonly failure: FaultlineError; readonly isProbe: boolean }>;
}

/** The TypeErrors of one run. */
export class TypeErrors {
  readonly #moment: () => RunMoment;
  readonly #subjects = new Map<string, Subject>();

  constructor(moment: () => RunMoment) {
    this.#moment = moment;
  }

  /** Notes the error. Returns whether the node's answer may have caused it. */
  excuses({ subject, node, isProbe }: Reading, failure: FaultlineError): boolean {
    const moment = this.#moment();
    const known = this.#subject(subject);
    if (moment.faults !== 'in-force') known.whileCalm ??= failure;
    known.lasting.set(node, { ...moment, failure, isProbe: isProbe === true });
    return isProbe === true || moment.faults !== 'undisturbed';
  }

  /** Notes a call that ended in any other way. */
  returned({ subject, node }: Reading, hasWorked: boolean): void {
    const known = this.#subject(subject);
    known.hasWorked ||= hasWorked;
    known.lasting.delete(node);
  }

  /** At the end of a run: the error of a function that threw without a fault, and either never worked or did not work again. */
  mistake(): FaultlineError | undefined {
    const neverWorked = [...this.#subjects.values()].find(({ hasWorked, whileCalm }) => !hasWorked && whileCalm !== undefined);
    return neverWorked?.whileCalm ?? this.#lasting().find(({ faults }) => faults === 'undisturbed')?.failure;
  }

  /** At the end of a run: an error after the load that did not go away. It may be why a node seemed not to recover. */
  doubt(): FaultlineError | undefined {
    // The check of liveness itself knows which probes threw.
    return this.#lasting().find(({ isUnderLoad, isProbe }) => !isUnderLoad && !isProbe)?.failure;
  }

  #lasting() {
    return [...this.#subjects.values()].flatMap(({ lasting }) => [...lasting.values()]);
  }

  #subject(name: string): Subject {
    return getOrInsert(this.#subjects, name, () => ({ hasWorked: false, lasting: new Map() }));
  }
}
