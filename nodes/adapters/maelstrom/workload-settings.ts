/** The settings of the system that concern its workloads. */
import { badInput, type Json, type JsonObject } from '../../../src/core/index.ts';
import { type TopologyName, topologyNames } from './topologies.ts';

export type WorkloadSettings = {
  /** The neighbours that `broadcast` suggests. */
  readonly topology: TopologyName;
  /** The most steps of a transaction. */
  readonly maxTxnLength: number;
  /** After this many writes, transactions go on with a new key. */
  readonly maxWritesPerKey: number;
  /** The share of the operations that must succeed. */
  readonly minOkFraction: number;
};

export const workloadDefaults: WorkloadSettings = { topology: 'grid', maxTxnLength: 4, maxWritesPerKey: 16, minOkFraction: 0 };

/** Throws bad input for a wrong value. */
export function workloadSettings(config: JsonObject): WorkloadSettings {
  const settings: JsonObject = { ...workloadDefaults, ...config };
  const require = (name: keyof WorkloadSettings, isRight: (value: Json) => boolean, expected: string): void => {
    const value = settings[name] ?? null;
    if (!isRight(value)) throw badInput('bad-setting', `${name}: expected ${expected}, got ${JSON.stringify(value)}`);
  };
  const isCount = (value: Json): boolean => Number.isSafeInteger(value) && Number(value) > 0;
  require('topology', (value) => topologyNames.some((name) => name === value), `one of ${topologyNames.join(', ')}`);
  require('maxTxnLength', isCount, 'a whole number from 1');
  require('maxWritesPerKey', isCount, 'a whole number from 1');
  require('minOkFraction', (value) => typeof value === 'number' && value >= 0 && value <= 1, 'a number from 0 to 1');
  return settings as WorkloadSettings;
}
