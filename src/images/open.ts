/**
 * A command uses one version of each image for all its runs. In private namespaces it cannot reach a registry, so it asks the process that
 * has started it there, which has usually fetched the image already.
 */
import type { ChildProcess } from 'node:child_process';
import { badInput, errorCode, getOrInsert, messageOf } from '../core/index.ts';
import type { Image } from './image.ts';

/** Has the pid of the process that fetches. Its child asks it; further descendants use the cache. */
const FETCHER_VARIABLE = 'FAULTLINE_FETCHER';

type Answer = { readonly reference: string } & ({ readonly image: Image } | { readonly code: string; readonly message: string });

const opened = new Map<string, Promise<Image>>();

/** Progress goes to standard error. Rejects with bad input. */
export function openImage(reference: string): Promise<Image> {
  return getOrInsert(opened, reference, async () => {
    const fetcher = process.env[FETCHER_VARIABLE];
    if (fetcher === `${process.ppid}` && process.connected) return askParent(reference);
    const { fetchImage } = await import('./fetch.ts');
    return fetchImage(reference, { isOffline: fetcher !== undefined, progress: (line) => process.stderr.write(`faultline: ${line}\n`) });
  });
}

/** `spawn` starts a child with an IPC channel and these further variables. */
export function fetchingFor(spawn: (variables: Readonly<Record<string, string>>) => ChildProcess): ChildProcess {
  const child = spawn({ [FETCHER_VARIABLE]: `${process.pid}` });
  // The child may have ended meanwhile.
  const send = (answer: Answer): void => void child.send(answer, () => {});
  return child.on('message', (message) => {
    const { fetchImage: reference } = Object(message);
    if (typeof reference !== 'string') return;
    openImage(reference).then(
      (image) => send({ reference, image }),
      (error: unknown) => send({ reference, code: errorCode(error) ?? 'image-unreadable', message: messageOf(error) }),
    );
  });
}

let waitingCount = 0;

function askParent(reference: string): Promise<Image> {
  return new Promise((resolve, reject) => {
    const answered = (answer: Answer): void => {
      if (answer.reference !== reference) return;
      process.off('message', answered);
      waitingCount -= 1;
      if (waitingCount === 0) process.channel?.unref();
      if ('image' in answer) resolve(answer.image);
      else reject(badInput(answer.code, answer.message));
    };
    waitingCount += 1;
    process.on('message', answered);
    process.channel?.ref();
    process.send?.({ fetchImage: reference });
  });
}
