/**
 * Directed links and their rules, and the proxy that carries the messages of real processes. The link table uses no sockets, so the
 * simulated network uses it too. Client connections are in this module because only a client's proxy knows whether a byte was forwarded.
 */
export {
  authorizationOf,
  type Credentials,
  connectionBusy,
  createClientConnection,
  readCredentials,
  readServiceCredentials,
  type ServiceCredentials,
} from './client-connection.ts';
export type { Conversation, ResetEffect } from './conversations.ts';
export { keptPart } from './conversations.ts';
export { escapedPath, type Framing, http1, lengthPrefixed, stream, UNDESCRIBED } from './framings.ts';
export {
  cutsLink,
  type Delivery,
  FRAGMENT_GAP_MS,
  type LinkDecision,
  type MessageOptions,
  matches,
  ruleApplies,
} from './link-decision.ts';
export type { Blackhole, ProxySocket } from './link-table.ts';
export { createLinkTable, type LinkTable } from './link-table.ts';
export { type Listener, openListener } from './listener.ts';
export { type FaultProxy, openProxy } from './proxy.ts';
export { LINE_CHARS_MAX as STDIO_LINE_CHARS_MAX, StdioRouter, type StdioRouterOptions, type StdioStreams } from './stdio-router.ts';
