/** Bundles the script and the style sheet of the server's pages. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bundlePage } from './report-pages.mjs';

const output = new URL('../dist/src/serve/', import.meta.url);
const { script, style } = await bundlePage(fileURLToPath(new URL('../src/serve/page/main.tsx', import.meta.url)));
mkdirSync(output, { recursive: true });
writeFileSync(new URL('page.js', output), script);
writeFileSync(new URL('page.css', output), style);
