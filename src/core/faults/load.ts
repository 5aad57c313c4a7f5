import { type FaultDescription, type NodeFault, onNodes } from './description.ts';

/** A step like any fault, so that a schedule can hold it and `shrink` can remove it. */
export const pauseLoad: FaultDescription<NodeFault<'pause-load'>> = {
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
  does: 'holds back the next operation of each client whose home node is a target, so that another fault can meet an idle service',
  goals: [],
  fields: onNodes,
  acts: { on: 'load' },
  drawn: {},
  befell: { one: 'got no calls', several: 'got no calls' },
};
