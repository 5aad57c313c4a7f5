import type { CheckerResult } from '../../core/index.ts';

/** The data of the page of `faultline check FILE`. */
export interface CheckedHistories {
  readonly format: 1;
  readonly histories: readonly {
    readonly file: string;
    readonly model: string;
    readonly result: CheckerResult;
    readonly reading?: readonly string[];
  }[];
}
