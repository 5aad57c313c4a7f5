/**
 * A cluster of real processes behind fault proxies, with real sockets and a real disk. It needs neither root nor containers. A guard
 * process cleans up everything, even if the harness is killed.
 */

export {
  authorizationOf,
  type Credentials,
  readCredentials,
  readServiceCredentials,
  type ServiceCredentials,
} from '../../network/index.ts';
export { auditArchitecture, encodeFilter, sandboxFilterCommand } from './call-filter.ts';
export { createLocalClock, type LocalClock, processClock } from './clock.ts';
export { usableCores } from './cores.ts';
export { watchCpuWaits } from './cpu-waits.ts';
export { callBack, createDrive, type Drive } from './drive.ts';
export { diskLacks } from './fuse-disks.ts';
export { type Guard, noGuard, removeInside, startGuard, sweepRun, targetHeld } from './guard.ts';
export { type LineProcess, startLineProcess } from './line-process.ts';
export { createLocalCluster, type LocalCluster } from './local-cluster.ts';
export type { LineFilter } from './log-file.ts';
export { openLogPart, readCrash, readLastLines } from './log-file.ts';
export { LogLines } from './log-pipe.ts';
export type { PortLink } from './machines.ts';
export { CONTAINER_FAILED, type Container, type DialledPort, type Machines, type MachinesOptions, type Wiring } from './machines.ts';
export { controlCall, createModuleCalls, type ModuleCall, type ModuleCalls } from './module-calls.ts';
export { canSetClocks } from './node-clocks.ts';
export type { KeptCluster, NodeSecrets } from './node-context.ts';
export { Outages } from './outages.ts';
export {
  chooseDiskMethod,
  type DiskMethod,
  type Lag,
  localCapabilities,
  measureCpu,
  needsFuseDisk,
  realCapabilities,
  watchLag,
} from './platform.ts';
export { createPortPool } from './ports.ts';
export { adviceForRefusal, BOOT_ID, commandWithPrivateMounts, hasPrivateMounts, shellWithMounts } from './private-mounts.ts';
export { readVersion } from './process.ts';
export { RUN_VARIABLE } from './process-tree.ts';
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
export { openProxies, type Proxies } from './proxies.ts';
export { notAnswered, type ProbeResult, probeNode, readyBound } from './readiness.ts';
export type { RealCluster } from './real-cluster.ts';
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
export { SharedMemory } from './shared-memory.ts';
export { describeFailure, followShellCommand, runShellCommand, type ShellCommand, type ShellResult } from './shell-command.ts';
export { findProgram, findSystemProgram, systemFolders } from './system-programs.ts';
export { fatalErrorIn } from './uncaught-errors.ts';
