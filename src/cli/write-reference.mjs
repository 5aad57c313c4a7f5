/** npm run docs: writes the generated pages of docs/reference from what the code says of itself. */
import { writeFileSync } from 'node:fs';
import { referencePages } from '../../dist/src/cli/reference.js';

for (const [name, page] of Object.entries(referencePages)) writeFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), page());
