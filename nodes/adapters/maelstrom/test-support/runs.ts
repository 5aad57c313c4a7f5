import { fileURLToPath } from 'node:url';

/** A key-value node whose argument chooses its behaviour. */
export const testNode: string = fileURLToPath(new URL('./node.cjs', import.meta.url));
