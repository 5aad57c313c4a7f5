/** A finding as every output tells it. */
import type { Advice, Finding } from './checker.ts';
import type { FindingClass } from './known.ts';

/** A numbered step of a finding, or a line between such steps. */
export type Step = string | { readonly unnumbered: string };

/** One finding in words. */
export interface Explanation extends Pick<Finding, 'when' | 'scenarios'> {
  readonly headline: string;
  readonly of: Omit<FindingClass, 'service'>;
  /** What clients saw. Empty for a finding about nodes, which `text` tells. */
  readonly steps: readonly Step[];
  /** Paragraphs, which follow the steps. */
  readonly text: readonly string[];
  /** The number of further findings of its kind in the run. */
  readonly repeats: number;
}

/** A finding that stands by itself, with what followed from it. */
export interface FindingStory extends Explanation {
  /** The wrong answer that it led to. */
  readonly harm?: Explanation;
  /** One of each other kind that it may have caused. */
  readonly consequences: readonly Explanation[];
  /** For a crash: the other nodes that crashed. */
  readonly otherNodes?: readonly string[];
  /** The last log lines of the nodes that failed. */
  readonly log: readonly string[];
  readonly advice?: Advice;
}
