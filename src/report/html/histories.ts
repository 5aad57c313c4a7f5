import type { CheckerResult } from '../../core/index.ts';
import type { DrawnHistory } from '../data/index.ts';

/** The data of the page of `faultline check FILE`. */
export interface CheckedHistories {
  readonly format: 1;
  readonly histories: readonly {
    readonly file: string;
    readonly model: string;
    readonly result: CheckerResult;
    readonly reading?: readonly string[];
    /** Only for a model that is checked for linearizability. */
    readonly drawn?: DrawnHistory;
  }[];
}
