import { createReadStream, readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join } from 'node:path';
import { pipeline, type Readable } from 'node:stream';
import type { VNode } from 'preact';
import { FaultlineError, orUndefined, packageUrl } from '../core/index.ts';
import { isRunning, listCampaignPages, runFiles } from '../store/index.ts';
import { archiveRun } from './archive-run.ts';
import { compareRuns } from './compare-runs.ts';
import { LIVE_VIEWS_MAX, type LiveHub } from './live/live-hub.ts';
import { buildLiveView } from './live/live-view.ts';
import { campaignsPage } from './page/campaigns.tsx';
import { diffPage } from './page/diff.tsx';
import { diffAddress, errorPage, renderPage, runAddress } from './page/layout.tsx';
import { livePage, runPage } from './page/run.tsx';
import { runsPage } from './page/runs.tsx';
import { readCampaign, readVerdict } from './runs/read-run.ts';
import { listRunFiles, openInside } from './runs/run-files.ts';
import type { ListedRun, RunIndex } from './runs/run-index.ts';
import { parseQuery } from './runs/run-index.ts';

/** The first reading of many runs may take long. After this time, the page shows the runs that are read so far. */
const FIRST_READING_WAIT_MS = 1500;

export interface Site {
  /** The results folder, with all symbolic links resolved. */
  readonly root: string;
  readonly index: RunIndex;
  readonly hub: LiveHub;
  readonly assets: ReadonlyMap<string, Asset>;
}

/** Answers a request. Runs are looked up by name in the list of runs that were found in the folder, so no other path can be reached. */
export async function answerRequest(site: Site, { path, query }: CheckedRequest, answer: Answer): Promise<void> {
  const [first, second, third, ...rest] = path;
  if (first === 'assets' && second !== undefined && third === undefined) return asset(site, second, answer);
  await Promise.race([site.index.refresh(), later(FIRST_READING_WAIT_MS)]);
  if (first === undefined)
    return answer.page(200, runsPage(site.root, site.index.listing, parseQuery(query), listCampaignPages(site.root)));
  if (first === 'latest' && second === undefined) return latest(site, answer);
  if (first === 'campaigns') return campaigns(site, path.slice(1), answer);
  if (first === 'diff' && second === undefined) return diff(site, query.getAll('run'), answer);
  const run = first === 'runs' && second !== undefined && third !== undefined ? site.index.find(second, third) : undefined;
  if (run === undefined) return notFound(answer);
  return ofRun(site, run, rest, answer);
}

async function ofRun(site: Site, run: ListedRun, [what, ...rest]: readonly string[], answer: Answer): Promise<void> {
  if (what === 'files' && rest.length > 0) return file(site, run, rest.join('/'), answer);
  // The report links to the logs as they lie beside it on disk.
  if (what === runFiles.logs) return file(site, run, [what, ...rest].join('/'), answer);
  if (rest.length > 0) return notFound(answer);
  switch (what) {
    case undefined:
      return overview(site, run, answer);
    case 'report':
      return report(site, run, answer);
    case 'download':
      return answer.download(`${run.plan}-${run.name}.tar.gz`, archiveRun(site.root, run));
    case 'live':
      if (!isRunning(run.dir)) return answer.redirect(runAddress(run));
      return answer.page(200, livePage(run, buildLiveView(await site.hub.look(run))));
    case 'events':
      return events(site, run, answer);
    default:
      return notFound(answer);
  }
}

function overview({ index }: Site, run: ListedRun, answer: Answer): void {
  const verdict = readVerdict(run.dir);
  const ofPlan = index.listing.runs.filter(({ plan }) => plan === run.plan);
  const previous = ofPlan[ofPlan.findIndex(({ dir }) => dir === run.dir) + 1];
  const shown = verdict === undefined || 'trouble' in verdict ? undefined : verdict;
  answer.page(200, runPage(run, shown, listRunFiles(run.dir), previous));
}

function report({ root }: Site, run: ListedRun, answer: Answer): void {
  const opened = openInside(root, run.dir, runFiles.report);
  if (opened === undefined) return answer.page(404, errorPage(404, 'This run has no report. “faultline report” creates one.'));
  answer.file(opened.fd, opened.bytes, runFiles.report, 'report');
}

/**
 * A campaign's page links to `../<plan>/<run>/report.html`, as on disk. Here, such a link redirects to the run's report. Only campaign
 * pages in the listing are opened.
 */
function campaigns({ root, index }: Site, [suite, name, ...rest]: readonly string[], answer: Answer): void {
  const listed = listCampaignPages(root);
  if (suite === undefined)
    return answer.page(
      200,
      campaignsPage(root, listed, (each) => readCampaign(root, each)),
    );
  if (name === undefined) return notFound(answer);
  if (rest.length === 1 && rest[0] === runFiles.report) {
    const run = index.find(suite, name);
    return run === undefined ? notFound(answer) : answer.redirect(`${runAddress(run)}/report`);
  }
  const isListed = rest.length === 0 && listed.some((each) => each.suite === suite && each.name === name);
  const opened = isListed ? openInside(root, join(root, suite), name) : undefined;
  if (opened === undefined) return notFound(answer);
  answer.file(opened.fd, opened.bytes, name, 'report');
}

/** Opens only files that are in the listing of the run's folder. */
function file({ root }: Site, run: ListedRun, path: string, answer: Answer): void {
  const listed = listRunFiles(run.dir).files.some((known) => known.path === path);
  const opened = listed ? openInside(root, run.dir, path) : undefined;
  if (opened === undefined) return notFound(answer);
  answer.file(opened.fd, opened.bytes, path, 'file');
}

function events({ hub }: Site, run: ListedRun, answer: Answer): void {
  if (!isRunning(run.dir)) return answer.nothing();
  if (hub.isFull) return answer.page(503, errorPage(503, `${LIVE_VIEWS_MAX} live views are already open: close one of them.`));
  answer.events();
  if (!answer.response.writableEnded) hub.attach(run, answer.response);
}

function latest({ index }: Site, answer: Answer): void {
  const [newest] = index.listing.runs;
  if (newest === undefined) return answer.redirect('/');
  answer.redirect(newest.running ? `${runAddress(newest)}/live` : runAddress(newest));
}

function diff({ index }: Site, names: readonly string[], answer: Answer): void {
  if (names.length !== 2)
    return answer.page(
      400,
      errorPage(400, `Select two runs to compare; ${names.length === 0 ? 'none was' : `${names.length} were`} selected.`),
    );
  const [a, b] = names.map((name) => {
    const slash = name.indexOf('/');
    return index.find(name.slice(0, slash), name.slice(slash + 1));
  });
  if (a === undefined || b === undefined) return notFound(answer);
  // The form of the table sends the newer run first, because the table lists it first.
  if (a.startedAtMs > b.startedAtMs && a.plan === b.plan && names.join() === [a, b].map(({ plan, name }) => `${plan}/${name}`).join())
    return answer.redirect(diffAddress(b, a));
  answer.page(200, diffPage(compareRuns(a, b)));
}

function asset({ assets }: Site, name: string, answer: Answer): void {
  const found = assets.get(name);
  if (found === undefined) return notFound(answer);
  answer.text(200, found.type, found.text);
}

function notFound(answer: Answer): void {
  answer.page(404, errorPage(404, 'This page does not exist.'));
}

function later(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms).unref();
  });
}

/** Why a request is refused: the HTTP status, and a sentence for the client. */
interface Refusal {
  readonly status: 400 | 403 | 405 | 421;
  readonly why: string;
}

/** A checked request. Its path is split at slashes and decoded, and each part is a plain name. */
interface CheckedRequest {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

/**
 * Decides whether a request is answered. Only this machine reaches the port, but its browser also visits other sites. Such a site could
 * point its own host name to 127.0.0.1 and then read results as its own pages (DNS rebinding). So the Host header must have our name and
 * port, and requests with another Origin are refused. Each part of a path must be a plain name: `..`, an absolute path, and an escaped
 * slash or NUL are refused before any look-up.
 */
export function guard({ method, url = '', headers, headersDistinct }: IncomingMessage, port: number): CheckedRequest | Refusal {
  if (method !== 'GET' && method !== 'HEAD')
    return { status: 405, why: 'Only GET and HEAD requests are allowed: this server is read-only.' };
  const hosts = allowedHostHeaders(port);
  const [host, ...more] = headersDistinct['host'] ?? [];
  if (host === undefined || more.length > 0 || !hosts.includes(host.toLowerCase()))
    return { status: 421, why: `Expected the Host to be ${hosts.join(' or ')}: other names are not served.` };
  const { origin } = headers;
  if (origin !== undefined && !hosts.some((own) => origin.toLowerCase() === `http://${own}`))
    return { status: 403, why: 'Pages of other origins are not served.' };
  // Other sites may link to these pages, but may not load them as an image, a script or data.
  const site = headers['sec-fetch-site'];
  if ((site === 'cross-site' || site === 'same-site') && headers['sec-fetch-mode'] !== 'navigate')
    return { status: 403, why: 'Pages of other origins are not served.' };
  if (!url.startsWith('/') || url.startsWith('//')) return badPath;
  const [before = '', ...after] = url.split('?');
  const path = before
    .slice(1)
    .split('/')
    .map((part) => orUndefined(() => decodeURIComponent(part)));
  const names = path.at(-1) === '' ? path.slice(0, -1) : path;
  if (!names.every(isName)) return badPath;
  return { path: names, query: new URLSearchParams(after.join('?')) };
}

export function isRefusal(request: CheckedRequest | Refusal): request is Refusal {
  return 'status' in request;
}

const badPath: Refusal = { status: 400, why: 'This path is invalid.' };

function allowedHostHeaders(port: number): string[] {
  const names = ['127.0.0.1', 'localhost', '[::1]'];
  const withPort = names.map((name) => `${name}:${port}`);
  // Browsers omit port 80, the default port of HTTP.
  return port === 80 ? [...withPort, ...names] : withPort;
}

function isName(part: string | undefined): part is string {
  return part !== undefined && part !== '' && part !== '.' && part !== '..' && !/[/\\\0]/.test(part);
}

/** Headers of every answer: browsers must not cache it, guess its type, show it in a frame, or send its address to another site. */
const always: Readonly<Record<string, string>> = {
  'Cache-Control': 'no-store',
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Permissions-Policy': 'camera=(), geolocation=(), microphone=()',
};

const ownPages =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/**
 * A report is one file that contains its script, and other people may have put their own report into the folder. So a report runs in a
 * sandbox, with its own origin: it can neither read the other pages of this server nor load anything. The report's own policy, inside the
 * file, allows only its own script.
 */
const storedPages =
  "sandbox allow-scripts allow-downloads; default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval'; style-src 'unsafe-inline'; img-src data: blob:; worker-src blob:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

const storedFiles = "sandbox; default-src 'none'; frame-ancestors 'none'";

/** `own`: a page of this server. `report`: a stored page with a script. `file`: a file of a run, in which no script may run. */
type Trust = 'own' | 'report' | 'file';

const policies: Readonly<Record<Trust, string>> = { own: ownPages, report: storedPages, file: storedFiles };

function securityHeaders(trust: Trust): Readonly<Record<string, string>> {
  return { ...always, 'Content-Security-Policy': policies[trust] };
}

/** Limits that keep slow or many clients from blocking the server. */
export interface ServerBounds {
  /** Maximum number of connections at one time. Others are closed immediately. */
  readonly connectionsMax: number;
  /** A request must arrive within this time. It is only one line and a few headers. */
  readonly requestMs: number;
  /** If data waits and the client reads none of it for this long, the connection is closed. */
  readonly stalledMs: number;
  /** Time limit for a whole answer. It does not apply to live views, which have no fixed end; `LIVE_VIEWS_MAX` limits their number. */
  readonly answerMs: number;
}

export const serverBounds: ServerBounds = { connectionsMax: 256, requestMs: 10_000, stalledMs: 30_000, answerMs: 600_000 };

/** An answer to GET or, without its body, to HEAD. */
export class Answer {
  readonly #response: ServerResponse;
  readonly #headOnly: boolean;
  readonly #deadline: NodeJS.Timeout;

  /** The connection is closed if the answer is not completely sent after `withinMs`. */
  constructor(response: ServerResponse, { headOnly, withinMs }: { readonly headOnly: boolean; readonly withinMs: number }) {
    this.#response = response;
    this.#headOnly = headOnly;
    this.#deadline = setTimeout(() => response.destroy(), withinMs);
    response.on('close', () => clearTimeout(this.#deadline));
  }

  /** The response itself, for live views, which write to it later. */
  get response(): ServerResponse {
    return this.#response;
  }

  page(status: number, page: VNode): void {
    this.text(status, 'text/html; charset=utf-8', renderPage(page));
  }

  text(status: number, type: string, text: string, trust: Trust = 'own'): void {
    const bytes = Buffer.from(text);
    this.#head(status, trust, { 'Content-Type': type, 'Content-Length': bytes.length });
    this.#response.end(this.#headOnly ? undefined : bytes);
  }

  redirect(to: string): void {
    this.#head(302, 'own', { Location: to, 'Content-Length': 0 });
    this.#response.end();
  }

  /** Sends status 204. A browser that requested events does not try again then. */
  nothing(): void {
    this.#head(204, 'own', {});
    this.#response.end();
  }

  /** Sends an open file and then closes it. */
  file(fd: number, bytes: number, path: string, trust: Trust): void {
    const type = trust === 'report' ? 'text/html; charset=utf-8' : (fileTypes[extname(path)] ?? 'application/octet-stream');
    this.#head(200, trust, { 'Content-Type': type, 'Content-Length': bytes });
    const from = createReadStream('', { fd, start: 0, end: Math.max(0, bytes - 1) });
    if (!this.#headOnly && bytes > 0) return this.#pipe(from);
    from.destroy();
    this.#response.end();
  }

  download(name: string, from: Readable): void {
    // Other characters than these are replaced, because they could end the header early.
    const fileName = name.replace(/[^A-Za-z0-9._-]/g, '_');
    this.#head(200, 'file', { 'Content-Type': 'application/gzip', 'Content-Disposition': `attachment; filename="${fileName}"` });
    if (!this.#headOnly) return this.#pipe(from);
    from.destroy();
    this.#response.end();
  }

  /** Begins a stream of events. It has no time limit: it ends when the run ends or the client disconnects. */
  events(): void {
    clearTimeout(this.#deadline);
    this.#head(200, 'own', { 'Content-Type': 'text/event-stream; charset=utf-8' });
    if (this.#headOnly) this.#response.end();
    else this.#response.flushHeaders();
  }

  #head(status: number, trust: Trust, headers: Readonly<Record<string, string | number>>): void {
    this.#response.writeHead(status, { ...securityHeaders(trust), ...headers });
  }

  /** Errors are ignored. A client may disconnect at any time, and if a file cannot be read to its end, the client sees a short answer. */
  #pipe(from: Readable): void {
    pipeline(from, this.#response, () => undefined);
  }
}

/** The browser shows files of these types, as text or JSON. It only downloads all others. */
const fileTypes: Readonly<Record<string, string>> = {
  '.json': 'application/json; charset=utf-8',
  '.jsonl': 'text/plain; charset=utf-8',
  '.log': 'text/plain; charset=utf-8',
  '.edn': 'text/plain; charset=utf-8',
  '.csv': 'text/plain; charset=utf-8',
};

interface Asset {
  readonly type: string;
  readonly text: string;
}

/** Reads the files that the pages load, by name. This happens once, when the server starts, so that a missing file is reported then. */
export function readAssets(): ReadonlyMap<string, Asset> {
  return new Map([
    ['page.js', { type: 'text/javascript; charset=utf-8', text: built('page.js') }],
    ['page.css', { type: 'text/css; charset=utf-8', text: built('page.css') }],
    ['icon.svg', { type: 'image/svg+xml', text: icon }],
  ]);
}

function built(name: string): string {
  try {
    return readFileSync(packageUrl(`dist/src/serve/${name}`), 'utf8');
  } catch {
    throw new FaultlineError('serve-assets-missing', `the pages of the server are not built: ${name} is missing; run "npm run build"`);
  }
}

/** The icon shows a line that breaks in the middle. */
const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><rect width="16" height="16" rx="3" fill="#c8323c"/><path d="M2 6h5v4h7" fill="none" stroke="#fff" stroke-width="2"/></svg>`;
