/** The requests for extended attributes. Only those of the namespace `user` can be set. */
import { type Inode, refuse } from './inode.ts';
import { encodeWritten, opcodes, type Request } from './protocol.ts';

/**
 * How the observer of system calls reports what Linux does not pass to a FUSE disk. For `sync` and `syncfs`, it removes the root's attribute
 * with this prefix and the call's name. For a call that fails only on a mount, it sets `lack` to a description.
 */
export const XATTR_PREFIX = 'user.faultline.';
const setFlags = { create: 1, replace: 2 } as const;

/** Answers `getxattr` and `listxattr`. A request without room asks for the size. */
export function readXattrs({ xattrs }: Inode, request: Request): Uint8Array {
  const bytes =
    request.opcode === opcodes.listxattr
      ? Buffer.from([...xattrs.keys(), ''].join('\0'), 'latin1')
      : (xattrs.get(request.names(8)[0] ?? '') ?? refuse('ENODATA'));
  if (request.u32(0) === 0) return encodeWritten(bytes.length);
  return bytes.length > request.u32(0) ? refuse('ERANGE') : bytes;
}

/** The attributes after `setxattr` or `removexattr`. */
export function changeXattrs(inode: Inode, request: Request): Inode['xattrs'] {
  const isRemoval = request.opcode === opcodes.removexattr;
  const [name = ''] = request.names(isRemoval ? 0 : 8);
  if (!name.startsWith('user.')) refuse('ENOTSUP', isRemoval ? undefined : `setting the attribute ${name}`);
  const flags = isRemoval ? setFlags.replace : request.u32(4);
  const xattrs = new Map(inode.xattrs);
  const hasExisted = xattrs.delete(name);
  if ((flags & (hasExisted ? setFlags.create : setFlags.replace)) !== 0) refuse(hasExisted ? 'EEXIST' : 'ENODATA');
  return isRemoval ? xattrs : xattrs.set(name, new Uint8Array(valueToSet(request, name)));
}

export function valueToSet(request: Request, name: string): Buffer {
  const start = 8 + name.length + 1;
  return request.body.subarray(start, start + request.u32(0));
}
