/**
 * The runtime of our own nodes: `Env`, the interface that protocol code uses, and the host, which runs a node step by step. The host
 * reaches clock, storage and network through ports: sockets and files in `process/`, virtual ones in the simulation.
 */

export type { Json, JsonObject, Request, Response } from '../core/index.ts';
export { firstIndex, isJsonObject, majorityOf, orUndefined, parseJson, sameJson } from '../core/index.ts';
export { always, sometimes } from './assertions.ts';
export { ByteReader, ByteWriter, chainHash, crc32, hash64, type MemberHash, SetHash } from './bytes.ts';
export type {
  Disk,
  Env,
  EnvTimer,
  Host,
  MessageCodec,
  NodeId,
  ProtocolNode,
  RequestId,
  Signatures,
  StoragePort,
} from './env.ts';
export { nodeAccess, nodeArguments } from './env.ts';
export { describeStamped, encodeFrame, FRAME_HEADER_BYTES, FrameDecoder, MAX_FRAME_BYTES, readStamped, stampMessage } from './frames.ts';
export { groupEnv } from './group-env.ts';
export { createHost, FATAL_EXIT_CODE } from './host.ts';
export { type ClockRules, configuredClockRules, correctClockRules } from './logical-clocks.ts';
export { type PlantedBug, withBug } from './planted-bug.ts';
export { decodeRecords, encodeRecord, jsonRecords, type RecordCodec, WriteAheadLog } from './write-ahead-log.ts';
