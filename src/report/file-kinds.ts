/** How the pages and tables are recognized that a command writes again under a fixed name. */
import type { FileKind } from '../outputs/index.ts';

/** Tells our pages from those of a user that have the same title. */
const pagePolicy = /content="default-src 'none'; script-src 'sha256-/;

export const campaignPageKind: FileKind = {
  noun: 'the page of a campaign',
  marks: [pagePolicy, /<title>Faultline campaign<\/title>/],
};

/** By the name of the file. */
export const bugTableKinds: Readonly<Record<string, FileKind>> = {
  'bugs.json': { noun: 'a table of planted bugs', marks: [/"format":\s*\d/, /"seedsMax":/] },
  'bugs.md': { noun: 'a table of planted bugs', marks: [/^\| bug +\| what is wrong +\|/m] },
  'bugs.html': { noun: 'a page of planted bugs', marks: [pagePolicy, /<title>Faultline: planted bugs<\/title>/] },
};
