/** What a queue promises besides keeping its elements. The checker `total-queue` holds it to this. */

export const deliveries = ['exactly-once', 'at-least-once'] as const;
export const unansweredDequeues = ['may-remove', 'removes-nothing'] as const;

export interface QueuePromises {
  /** `at-least-once`: an element may be dequeued again. Default: `exactly-once`. */
  readonly delivery?: (typeof deliveries)[number];
  /**
   * `removes-nothing`: an element whose dequeue got no answer stays in the queue or returns to it, as with acknowledgements by the
   * consumer. Default: `may-remove`, so that each such dequeue makes the loss of one element inconclusive.
   */
  readonly unansweredDequeue?: (typeof unansweredDequeues)[number];
}
