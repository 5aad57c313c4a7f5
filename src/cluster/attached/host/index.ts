/**
 * Injects partitions, pauses and kills on a host that the user's `exec` reaches, or into a container through its engine. A shell script on
 * the host (agent.sh) does the work, and undoes it by itself when the harness dies, freezes or is cut off. A host must consent by a mark,
 * and admits one run at a time.
 */

export { hostLostCode } from './errors.ts';
export { openHost } from './open-host.ts';
export { openRestartingHost } from './restarting-host.ts';
export { isLoopback } from './rules.ts';
export { type CountedPackets, type Cut, type Host, type HostSettings, LEASE_MS, type NodeCommands, type Socket } from './types.ts';
