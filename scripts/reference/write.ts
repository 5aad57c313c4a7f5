/** npm run docs: writes the pages of docs/reference from what the code says of itself. */
import { writeFileSync } from 'node:fs';
import { referencePages } from './index.ts';

for (const [name, page] of Object.entries(referencePages)) writeFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), page());
