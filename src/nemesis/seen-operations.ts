/**
 * A kill at a random time rarely falls between two given file operations. So on FUSE disks, some drawn kills and power cuts wait for an
 * operation of a class that their nodes have made before. The plan is the same with and without such disks.
 */
import type { FileWatches } from '../cluster/index.ts';
import { drawUnit, type FaultStep, type Ms, type NodeId, type OperationClass, type Plan } from '../core/index.ts';
import { referredSteps } from './targets.ts';
import { type Cause, heldOperationCause } from './trigger.ts';

const WAIT_PROBABILITY = 0.5;
const WAIT_MAX_MS: Ms = 1000;

export interface SeenOperations {
  /** After this time, a step is injected without its operation. */
  readonly waitMaxMs: Ms;
  isAwaitedBy(step: FaultStep): boolean;
  /** Chooses a class, and calls `fire` at its next operation, or without a cause if there is no class. The returned function disarms it. */
  arm(step: string, nodes: readonly NodeId[], fire: (cause?: Cause) => void): () => void;
}

export function createSeenOperations({ seed, faults, faultsDrawn }: Plan, files: FileWatches | undefined): SeenOperations | undefined {
  if (faultsDrawn !== true || files === undefined) return undefined;
  // A step that others refer to begins on time, or they could come too late for the phase.
  const referred = referredSteps(faults);
  return {
    waitMaxMs: WAIT_MAX_MS,
    isAwaitedBy({ id, kind, when, forMs }) {
      const canWait = (kind === 'kill' || kind === 'power-cut') && 'atMs' in when && forMs !== undefined && !referred.has(id);
      return canWait && drawUnit(seed, 'awaits-operation', id) < WAIT_PROBABILITY;
    },
    arm(step, nodes, fire) {
      let isArmed = true;
      let unwatch: (() => void) | undefined;
      files.classes(nodes, (classes) => {
        if (!isArmed) return;
        const chosen = drawClass(classes, seed, step);
        if (chosen === undefined) return fire();
        const release = files.watch(nodes, { call: chosen.call, file: chosen.file }, 1, (held) => {
          unwatch = undefined;
          fire(heldOperationCause(held, release));
        });
        unwatch = release;
      });
      return () => {
        isArmed = false;
        unwatch?.();
      };
    },
  };
}

/**
 * Draws one of the classes that have recurred, with the weight 1 / sqrt(count). With 1 / count, nearly every step would wait for a class that
 * is too rare to come in time. Each class has its own draw, so the choice does not depend on their order.
 */
export function drawClass(classes: readonly OperationClass[], seed: number, step: string): OperationClass | undefined {
  const rank = ({ call, file, count }: OperationClass): number =>
    -Math.log(1 - drawUnit(seed, 'operation', step, call, file)) * Math.sqrt(count);
  return classes.filter(({ count }) => count > 1).sort((a, b) => rank(a) - rank(b))[0];
}
