/** A slow disk that holds one file operation. The node's other threads go on, unless they need the same file or folder. */
import type { FileWatches, HeldOperation } from '../cluster/index.ts';
import { describeOperation, type FilePattern, type Ms, type NodeId } from '../core/index.ts';
import type { ActiveFault } from './active-fault.ts';

interface HoldingStep extends FilePattern {
  readonly latencyMs: Ms;
  readonly occurrence?: number;
}

/** It is active as soon as the disks wait for the operation, and idle unless that comes. */
export function createHeldOperationFault(
  { call, file = '*', occurrence = 1, latencyMs }: HoldingStep & Required<Pick<FilePattern, 'call'>>,
  nodes: readonly NodeId[],
  files: FileWatches | undefined,
): ActiveFault {
  let held: HeldOperation | undefined;
  let release: (() => void) | undefined;
  return {
    begin(done) {
      if (files === undefined) return done();
      release = files.watch(nodes, { call, file, aloneForMs: latencyMs }, occurrence, (operation) => {
        held = operation;
      });
      // The disks answer in order, so they have the watch by then.
      files.classes(nodes, () => done());
    },
    end(done) {
      release?.();
      done();
    },
    proof() {
      if (files === undefined) return { state: 'missing', effect: {}, reason: 'only a FUSE disk can hold one file operation' };
      if (held === undefined) return { state: 'idle', effect: {} };
      return { state: 'in-force', effect: { heldOperation: `${describeOperation(held.operation)} on ${held.node}` } };
    },
  };
}
