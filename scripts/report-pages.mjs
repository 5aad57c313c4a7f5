/** Bundles the templates of the reports. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const sources = join(root, 'src/report/html');
const output = join(root, 'dist/src/report/html');
const preactLicence = readFileSync(join(root, 'node_modules/preact/LICENSE'), 'utf8');

/** The page of one run, and those of a campaign, of planted bugs, of history files and of crash points. */
export const pages = {
  run: { entry: 'page/main.tsx', file: 'template.html', title: 'Faultline report', waiting: 'Reading the run' },
  campaign: { entry: 'page/campaign/main.tsx', file: 'campaign.html', title: 'Faultline campaign', waiting: 'Reading the runs' },
  bugs: { entry: 'page/bugs/main.tsx', file: 'bugs.html', title: 'Faultline: planted bugs', waiting: 'Reading the bugs' },
  histories: { entry: 'page/histories/main.tsx', file: 'histories.html', title: 'Faultline check', waiting: 'Reading the result' },
  crash: { entry: 'page/crash/main.tsx', file: 'crash.html', title: 'Faultline crash', waiting: 'Reading the result' },
};

/** Bundles a page, script and style inlined, into one HTML template. */
export async function buildTemplate({ entry, title, waiting } = pages.run) {
  const { script, style } = await bundlePage(join(sources, entry));
  return html(script.trim(), style.trim(), { title, waiting });
}

/** Bundles the script of a page, and the style sheets that it imports. */
export async function bundlePage(entry) {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    outdir: 'page',
    format: 'iife',
    target: ['chrome111', 'firefox113', 'safari16.4'],
    // Children as arguments make a page 3 kB smaller than the automatic runtime of tsconfig.json does.
    tsconfigRaw: { compilerOptions: { jsx: 'react', jsxFactory: 'jsxElement', jsxFragmentFactory: 'JsxFragment' } },
    inject: [join(sources, 'page/jsx.ts')],
    charset: 'ascii',
    legalComments: 'none',
    // A report is passed on without the package, so it carries the notice itself.
    banner: { js: `/*! This page includes Preact.\n\n${preactLicence}*/` },
    // A page asks for no file of the package.
    define: { 'import.meta.url': '""' },
    logLevel: 'warning',
  });
  const textOf = (ending) => outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? '';
  return { script: textOf('.js'), style: textOf('.css') };
}

/** The policy lets nothing run or load but this very script and style, whatever the data holds. The style is packed like the data. */
function html(script, style, { title, waiting }) {
  const policy = `default-src 'none'; script-src ${cspHashSource(script)}; style-src ${cspHashSource(style)}; base-uri 'none'; form-action 'none'`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${title}</title>
</head>
<body>
<div id="report"><p>${waiting}</p></div>
<noscript><p>This report draws itself by a script in this file; no network is used. Please allow scripts for it.</p></noscript>
<template id="data">@@FAULTLINE-DATA@@</template>
<template id="style">${gzipSync(style).toString('base64')}</template>
<script>${script}</script>
</body>
</html>
`;
}

function cspHashSource(text) {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  mkdirSync(output, { recursive: true });
  for (const page of Object.values(pages)) writeFileSync(join(output, page.file), await buildTemplate(page));
}
