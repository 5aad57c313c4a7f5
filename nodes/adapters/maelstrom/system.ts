import type { System } from '../../../src/core/index.ts';
import { defineSystem } from '../../../src/system/index.ts';
import { availability, replies } from './checkers.ts';
import { maelstromClient } from './client.ts';
import { test } from './command.ts';
import { errors } from './errors.ts';
import { net } from './net.ts';
import { buildLaunchCommand } from './program.ts';
import { MaelstromProtocol } from './protocol.ts';
import { defaultSettings, parseMaelstromSettings } from './settings.ts';
import { noteOn } from './stricter-rules.ts';
import { setUpRequests, workloadNames } from './wire.ts';
import { workloadDefaults } from './workload-settings.ts';
import { workloads } from './workloads.ts';

/** Any program that speaks the protocol of Maelstrom (github.com/jepsen-io/maelstrom): JSON lines on standard input and output. */
export const maelstrom: System = defineSystem({
  name: 'maelstrom',
  description: "Your program, if it speaks Maelstrom's protocol: JSON lines on standard input and output.",
  config: { ...defaultSettings, ...workloadDefaults },
  launch: ({ config, args, dataFolder }) => buildLaunchCommand(parseMaelstromSettings(config).binary, args, dataFolder),
  stdio: (network) => new MaelstromProtocol(network, setUpRequests),
  traced: true,
  epochName: 'term',
  checkers: [replies, availability, net],
  // Nodes have no status to compare.
  converged: () => true,
  defaultFaults: ['partition-halves', 'partition-isolate'],
  workloads,
  onlyWorkloads: workloadNames,
  defaultWorkload: 'lin-kv',
  errors,
  noteOn,
  singleAttempt: true,
  client: maelstromClient,
  test,
});
