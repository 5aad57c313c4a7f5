/**
 * Injects partitions, pauses and kills on a host that the user's `exec` reaches. A shell script on the host (agent.sh) does the work, and
 * undoes it by itself when the harness dies, freezes or is cut off. A host must consent by a mark, and admits one run at a time.
 */
export { openHost } from './host.ts';
export { type Host, type HostSettings, LEASE_MS, type NodeCommands } from './types.ts';
