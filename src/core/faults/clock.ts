import { drawInteger, drawItem } from '../random.ts';
import type { Ms } from '../time.ts';
import { affectsService, type FaultDescription, type FaultFamily, onNodes, type RandomFaultOf, soft, type Target } from './description.ts';

const clocks: FaultFamily = {
  title: 'Clocks',
  about: {
    property: 'The system does not depend on equal clocks.',
    broken:
      'A leader that serves reads on a lease that has expired for the other nodes, a session or a key that expires too early, or elections that never end.',
    proof:
      'The simulation reports that the clock was set. A real process reads the clock through the library that changes it, or, in Go, through the patched vDSO.',
    cannotSee:
      'Errors in code that only measures short times with the clock of its own node. On real processes only the time of day changes, and only for programs that ask the C library of this machine for it, or are in Go on x86-64. A Go program that starts during the fault has the right time for about 50 ms, and longer on a busy machine. The simulated clock of a protocol over Env never goes back: if it is set back it stands still, and if it was ahead it stays ahead after the fault.',
    from: "Jepsen's bump and strobe (jepsen.nemesis.time); the simulated clocks of FoundationDB and TigerBeetle (offset, drift, step).",
  },
};

/**
 * The node's clock jumps by `offsetMs` and runs `driftPpm` faster. When the fault ends, its speed is right again, but the clock stays ahead
 * by the jump.
 */
export interface ClockFault {
  readonly kind: 'clock';
  readonly target: Target;
  readonly offsetMs: Ms;
  readonly driftPpm?: number;
}

/** Jumps are limited, because a clock that was ahead and is corrected stands still for as long as it was ahead. */
const jumpOrDrift: Readonly<Record<string, RandomFaultOf<ClockFault>>> = {
  'clock-jump': soft(
    'makes the clock of one node jump ahead or back',
    (seed, id) => ({
      kind: 'clock',
      target: 'one',
      offsetMs: drawInteger(50, 2000, seed, 'offset', id) * drawItem([1, -1], seed, 'sign', id),
    }),
    1,
  ),
  'clock-drift': soft(
    'makes the clock of one node run too fast or too slow',
    (seed, id) => ({
      kind: 'clock',
      target: 'one',
      offsetMs: 0,
      driftPpm: drawInteger(5, 200, seed, 'drift', id) * 1000 * drawItem([1, -1], seed, 'sign', id),
    }),
    1,
  ),
};

export const clock: FaultDescription<ClockFault> = {
  family: clocks,
  does: 'makes the clock jump, or run too fast or too slow; after the fault it has the correct speed again',
  goals: [affectsService('wrong clocks', 'has a wrong clock')],
  fields: {
    ...onNodes,
    offsetMs: { holds: 'signed duration', otherwise: 0, about: 'How far the clock jumps; negative: back' },
    driftPpm: { holds: 'drift', optional: true, about: 'Microseconds that the clock gains in each second' },
  },
  either: ['offset', 'driftPpm'],
  acts: { on: 'clocks', rule: ({ offsetMs, driftPpm = 0 }) => ({ offsetMs, driftPpm }) },
  needsCompiler: true,
  drawn: {
    clock: soft(
      'makes the clock of one node jump, or run at the wrong speed',
      (seed, id, nodes, leaderIsKnown) => drawItem(Object.values(jumpOrDrift), seed, 'clock', id).draw(seed, id, nodes, leaderIsKnown),
      1,
    ),
    ...jumpOrDrift,
  },
  detail: ({ offsetMs, driftPpm = 0 }) =>
    [
      ...(offsetMs === 0 && driftPpm !== 0 ? [] : [signed(offsetMs, 'ms')]),
      ...(driftPpm === 0 ? [] : [signed(driftPpm / 10_000, '%')]),
    ].join(''),
};

/** ` +300 ms`, ` -2 %`. */
function signed(value: number, unit: string): string {
  return ` ${value < 0 ? '' : '+'}${value} ${unit}`;
}
