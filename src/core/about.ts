/**
 * What users of a workload, a fault or a checker must know about it. `faultline list NAME` prints it, and the reference pages in docs/ are
 * generated from it.
 */
export interface About {
  /** The property that must hold. */
  readonly property: string;
  /** What a violation looks like. */
  readonly broken: string;
  /** What it cannot detect. */
  readonly cannotSee: string;
  /** The paper, report or issue that it is based on. */
  readonly from: string;
}
