/** One thing that a system must be able to do before it can be tested. `advice`: what to change; it may follow a success too. */
export interface TriedStep {
  readonly what: string;
  readonly works: boolean;
  readonly advice?: string;
  /** The step has shown a failure of the program, which a run would report as a violation. */
  readonly isFinding?: true;
}
