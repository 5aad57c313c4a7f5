import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { type BugTable, FaultlineError, packageUrl, type RunSummary, type RunVerdict } from '../../core/index.ts';
import type { CampaignPage } from '../campaign/index.ts';
import type { ReportData } from '../data/index.ts';
import type { CheckedHistories } from './histories.ts';
import { encodePayload } from './payload.ts';

export interface RenderOptions {
  /** The text of the built page. Default: the page that `npm run build` created. */
  readonly template?: string;
}

/** For a million operations the highest level takes nine times as long and saves half a percent. */
const GZIP_LEVEL = 6;

/** Placeholder for the data in the template. The data is Base64, which has no characters that are special in HTML. */
const dataMark = '@@FAULTLINE-DATA@@';

/** The report as one HTML file: the template with the data inserted. Needs no network and no other file. */
export function renderReport(data: ReportData, { template = readTemplate('run') }: RenderOptions = {}): string {
  return splice(template, encodePayload(data));
}

/** The page of a campaign, built like `renderReport`. */
export function renderCampaign(data: CampaignPage, { template = readTemplate('campaign') }: RenderOptions = {}): string {
  return splice(template, Buffer.from(JSON.stringify(data)));
}

/** The page of planted bugs, built like `renderReport`. */
export function renderBugs(table: BugTable, { template = readTemplate('bugs') }: RenderOptions = {}): string {
  return splice(template, Buffer.from(JSON.stringify(table)));
}

/** The page of checked history files, built like `renderReport`. */
export function renderHistories(data: CheckedHistories, { template = readTemplate('histories') }: RenderOptions = {}): string {
  return splice(template, Buffer.from(JSON.stringify(data)));
}

/** The page of a search of crash points, built like `renderReport`. */
export function renderCrashSearch(
  run: RunSummary & Partial<Pick<RunVerdict, 'build' | 'startedAt'>>,
  { template = readTemplate('crash') }: RenderOptions = {},
): string {
  return splice(template, Buffer.from(JSON.stringify({ format: 1, ...run })));
}

function splice(template: string, bytes: Uint8Array): string {
  const [head, tail, ...more] = template.split(dataMark);
  if (head === undefined || tail === undefined || more.length > 0) {
    throw new FaultlineError(
      'report-template-damaged',
      `the report's template must hold ${dataMark} exactly once; build it anew with "npm run build"`,
    );
  }
  return head + gzipSync(bytes, { level: GZIP_LEVEL }).toString('base64') + tail;
}

function readTemplate(page: keyof typeof templateNames): string {
  const path = fileURLToPath(packageUrl(`dist/src/report/html/${templateNames[page]}`));
  if (!existsSync(path))
    throw new FaultlineError('report-template-missing', `the report's page was not built: expected ${path}; run "npm run build"`);
  return readFileSync(path, 'utf8');
}

const templateNames = {
  run: 'template.html',
  campaign: 'campaign.html',
  bugs: 'bugs.html',
  histories: 'histories.html',
  crash: 'crash.html',
} as const;
