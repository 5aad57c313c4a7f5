/** The line by which a program without `listens` announces its ports. */
import { isJsonObject, type Json, type Listening, parseJson } from '../core/index.ts';

/** Undefined if the line is not a complete ready line. */
export function parseReadyLine(line: string): Required<Listening> | undefined {
  if (!line.startsWith('{')) return undefined;
  const value = parseJson(line);
  if (!isJsonObject(value) || value['ready'] !== true) return undefined;
  const { peerPort: peer, clientPort: client, statusPort: status } = value;
  if (!isPort(peer) || !isPort(client)) return undefined;
  return { client, peer, status: isPort(status) ? status : client };
}

function isPort(value: Json | undefined): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value < 65_536;
}
