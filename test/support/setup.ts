/** Vitest evaluates this file before each test file, and other modules only once for each worker. */
import fc from 'fast-check';
import { afterAll } from 'vitest';
import { killRunningPrograms } from './resources.ts';

// Properties try the same inputs in each run, unless a seed is given, as `.ci/run --full` does.
fc.configureGlobal({ seed: Number(process.env['FUZZ_SEED'] ?? 1) });

afterAll(killRunningPrograms);
