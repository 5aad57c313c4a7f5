import type { FaultDescription, FaultFields, Target } from './description.ts';

interface PauseLoad {
  readonly kind: 'pause-load';
  /** Only a system's own fault of this name has one. */
  readonly target?: Target;
}

/** A step like any fault, so that a schedule can hold it and `shrink` can remove it. */
export const pauseLoad: FaultDescription<PauseLoad> = {
  family: {
    title: 'The load',
    about: {
      property: 'A service also recovers from a fault that it meets while it is idle.',
      broken: 'A worker that never asks for work again, or a pool that hands out a dead connection.',
      proof: '`heldClients` counts the clients that had to wait with their next operation.',
      cannotSee: 'Open operations, queued work and health checks go on, so a service may take a while to become idle.',
      from: "The `sleep` generator of Jepsen's clients.",
    },
  },
  does: 'keeps all clients from beginning operations',
  goals: [],
  fields: {} as FaultFields<PauseLoad>,
  acts: { on: 'load' },
  yieldsToSystem: true,
  drawn: {},
};
