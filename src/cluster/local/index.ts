/**
 * A cluster of real processes behind fault proxies, with real sockets and a real disk. It needs neither root nor containers. A guard
 * process cleans up everything, even if the controller is killed.
 */

export {
  authorizationOf,
  type Credentials,
  readCredentials,
  readServiceCredentials,
  type ServiceCredentials,
} from '../../network/index.ts';
export { processClock } from './clock.ts';
export { usableCores } from './cores.ts';
export { watchCpuWaits } from './cpu-waits.ts';
export { callBack } from './drive.ts';
export { removeInside, startGuard } from './guard.ts';
export { createLocalCluster, type LocalCluster } from './local-cluster.ts';
export { readLastLines } from './log-file.ts';
export type { PortLink } from './machines.ts';
export { CONTAINER_FAILED, type Container, type Machines, type MachinesOptions, type Wiring } from './machines.ts';
export { canSetClocks } from './node-clocks.ts';
export type { KeptCluster, NodeSecrets } from './node-context.ts';
export { chooseDiskMethod, type Lag, localCapabilities, measureCpu, needsFuseDisk, realCapabilities, watchLag } from './platform.ts';
export { findProgram, readVersion } from './process.ts';
export {
  connectionsIn,
  loadConnections,
  openPortsAround,
  openPortsIn,
  readNamespace,
  readQuietly,
  readSession,
  readTicksOfMachine,
  unixSocketsAround,
} from './procfs.ts';
export {
  diskSpace,
  findFullImage,
  findProcessWithoutDescriptors,
  looksFull,
  probeDescriptors,
  probeDisk,
  resourceNamedIn,
  watchKernelLimits,
} from './resources.ts';
