import * as z from 'zod';
import { gateKeys } from '../core/index.ts';
import { optionalSuiteShape } from './number-keys.ts';
import { share } from './shared-schema.ts';
import type { FileGate } from './suite.ts';

/** The limits of an entry's gate. */
export const gateSchema: z.ZodType<FileGate> = z.lazy(() => gate);

const ratio = (about: string): z.ZodExactOptional<z.ZodNumber> => z.exactOptional(z.number().gt(0).describe(about));

const gate = z
  .strictObject({
    ...optionalSuiteShape(gateKeys),
    figures: z.exactOptional(
      z
        .record(
          z.string().min(1),
          z
            .strictObject({ min: z.exactOptional(z.number()), max: z.exactOptional(z.number()) })
            .refine(({ min, max }) => (min ?? max) !== undefined, { error: 'expected min, max or both' }),
        )
        .describe('Limits of the figures that checkers report, by name: `stableLatencyMaxMs: { max: 600 }`, or `min`'),
    ),
    coverage: z.exactOptional(
      z
        .strictObject({
          rules: z.exactOptional(z.int().min(1).describe('Minimum number of rules of its checkers that are evaluated')),
          faultsInForce: z.exactOptional(share('Minimum share of active faults, without merged ones and the majority phase')),
          sometimes: z.exactOptional(
            z
              .union([z.literal('all'), z.array(z.string().min(1)).min(1)], { error: 'expected `all`, or a list of names' })
              .describe('The `sometimes` assertions that at least one run must reach'),
          ),
        })
        .describe('Over all runs of the entry'),
    ),
    baseline: z.exactOptional(
      z
        .union(
          [
            z.string().min(1),
            z.strictObject({
              file: z.string().min(1),
              latency: ratio('Tolerated ratio to the stored latency, for the fastest quarter of the operations; default 1.5'),
              p99: ratio('The same for the slowest 1 %; default 2'),
              recovery: ratio('Tolerated ratio to the stored time of recovery; default 2'),
              downtime: ratio('Tolerated ratio to the stored downtime; default 1.5'),
              ok: ratio('Tolerated ratio to the stored number of successful operations; default 0.6'),
              availabilityDuringFaults: ratio('Tolerated ratio to the stored availability; default 0.9'),
            }),
          ],
          { error: 'expected a file, or { file, latency, p99, recovery, downtime, ok, availabilityDuringFaults }' },
        )
        .describe(
          'A file, relative to the suite, that `run --update-baseline` writes; later runs are compared with it, allowing for noise',
        ),
    ),
  })
  .describe('Limits; ignored with `expect`');
