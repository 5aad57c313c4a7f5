/** Gives a service the packages of its variant, which are installed in the folder `PACKAGES`. */
import { createRequire } from 'node:module';
import { join } from 'node:path';

/** Loads `under-test`, which is the package of the pair, or one of its companions. */
export const load = createRequire(join(process.env.PACKAGES, 'package.json'));

// Node exits when nothing is left to wait for. That would turn a hang into a crash, which is easier to find.
setInterval(() => {}, 60_000);

export function logError(error) {
  console.log(`error: ${error.message}`);
}
