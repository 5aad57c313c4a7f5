/**
 * Gives each node of a cluster of real processes a machine of its own, without root: an IP address, a host name, and a PID namespace that ends
 * with the node. The harness runs in a private network namespace, which is the router between the nodes and has no route to the outside.
 */

export {
  canUseNamespaces,
  commandInNamespaces,
  isInNamespaces,
  namespacesUnavailable,
  shellInNamespaces,
  tryInNamespaces,
} from './enter.ts';
export { hostBootId, namespaceMachines } from './machines.ts';
export { findTool, runTool, toolFailed, toolPath } from './tools.ts';
export { allProxied, type Traffic, trafficOf } from './traffic.ts';
