import { badInput, type JsonObject, type Ms } from '../../../src/core/index.ts';

export const latencyDistributions = ['constant', 'uniform', 'exponential'] as const;

export type MaelstromSettings = {
  /** The node's program: a path, or a name that is searched in PATH. */
  readonly binary: string;
  /** The mean latency of messages between nodes, and between nodes and services. Clients have none. */
  readonly latencyMs: Ms;
  readonly latencyDistribution: (typeof latencyDistributions)[number];
  /** Each of these shows lines on Faultline's standard error. */
  readonly logStderr: boolean;
  readonly logNetSend: boolean;
  readonly logNetRecv: boolean;
};

export const defaultSettings: MaelstromSettings = {
  binary: '',
  latencyMs: 0,
  latencyDistribution: 'constant',
  logStderr: false,
  logNetSend: false,
  logNetRecv: false,
};

/** Throws bad input for a setting that cannot be used. */
export function parseMaelstromSettings(config: JsonObject): MaelstromSettings {
  const settings = { ...defaultSettings, ...config };
  const refuse = (name: keyof MaelstromSettings, expected: string): never => {
    throw badInput('bad-setting', `${name}: expected ${expected}, got ${JSON.stringify(settings[name])}`);
  };
  if (typeof settings.binary !== 'string') refuse('binary', 'the path of a program');
  if (!Number.isFinite(settings.latencyMs) || settings.latencyMs < 0) refuse('latencyMs', 'a number from 0');
  if (!latencyDistributions.includes(settings.latencyDistribution)) refuse('latencyDistribution', latencyDistributions.join(', '));
  return settings;
}
