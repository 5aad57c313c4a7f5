/** Reads the output of the agent's `list_sockets`, which has the fields of /proc/net/tcp and its siblings. */
import type { Address } from '../../../core/index.ts';
import { normalizeAddress } from './rules.ts';
import type { Socket } from './types.ts';

const endpoint = '([\\dA-F]{8}|[\\dA-F]{32}):([\\dA-F]{4})';
const socketPattern = new RegExp(`^(tcp|udp)6? ${endpoint} ${endpoint} \\w+ (\\d+) (\\d+)$`);

export function parseSockets(lines: readonly string[]): Socket[] {
  const inodes = new Set(lines.flatMap((line) => /^socket:\[(\d+)/.exec(line)?.[1] ?? []));
  const [user] = lines.flatMap((line) => /^Uid:\s+\d+\s+(\d+)/.exec(line)?.[1] ?? []);
  const isOwn = (owner: string, inode: string): boolean | undefined => {
    if (user === undefined) return undefined;
    // Root in a container may not see the open files of another user.
    return inodes.size === 0 ? owner === user : inodes.has(inode);
  };
  return lines.flatMap((line): Socket[] => {
    const [, protocol, localHost = '', localPort = '', remoteHost = '', remotePort = '', owner = '', inode = ''] =
      socketPattern.exec(line) ?? [];
    if (protocol !== 'tcp' && protocol !== 'udp') return [];
    const remote = decodeAddress(remoteHost, remotePort);
    const local = decodeAddress(localHost, localPort);
    return [{ protocol, local, remote: remote.port === 0 ? undefined : remote, isOwn: isOwn(owner, inode) }];
  });
}

/** The kernel prints each four bytes of an address as one number, so a little-endian machine reverses them. */
function decodeAddress(host: string, port: string): Address {
  const bytes = Buffer.from(host, 'hex').swap32();
  const text = bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return { host: normalizeAddress(text), port: Number.parseInt(port, 16) };
}
