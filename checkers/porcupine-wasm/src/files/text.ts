/** `porcupine-wasm/internal/text`: turns the bytes of a user's file into text. Faultline reads its own input files with it too. */
import { isAscii } from 'node:buffer';

/** A file that cannot be read as text. */
export class FileError extends Error {
  override readonly name: string = 'FileError';
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * The text of a file in pieces, without its byte order mark. The first chunk must contain the whole mark.
 * Invalid bytes are refused with a FileError, because replacing them could make two different values equal.
 * With `fatal: false`, they become U+FFFD instead.
 */
export function* decodeText(chunks: Iterable<Uint8Array>, { fatal = true }: { readonly fatal?: boolean } = {}): Generator<string> {
  let decoder: TextDecoder | undefined;
  let isAllAscii = true;
  for (const chunk of chunks) {
    decoder ??= new TextDecoder(encodingOf(chunk), { fatal });
    // ASCII needs no decoding. The decoder gets all pieces from the first other one on, because a character may span two.
    isAllAscii &&= isAscii(chunk);
    yield isAllAscii ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString('latin1') : decode(decoder, chunk);
  }
  if (decoder !== undefined) yield decode(decoder, undefined);
}

/** Only a byte order mark selects UTF-16. */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return 'utf-8';
}

function decode(decoder: TextDecoder, chunk: Uint8Array | undefined): string {
  try {
    return decoder.decode(chunk, { stream: chunk !== undefined });
  } catch {
    throw new FileError('unreadable', `the file has bytes that are not valid ${decoder.encoding.toUpperCase()}; save it as UTF-8`);
  }
}
