import { worldNamed } from '../../core/index.ts';
import { describeOps, describeTarget, formatCount, formatDuration, formatMs, plural } from '../../report/index.ts';
import type { LiveItem, LiveView } from '../live/live-state.ts';
import type { ShownVerdict } from '../runs/read-run.ts';
import { RUN_FILES_MAX, type RunFiles } from '../runs/run-files.ts';
import type { ListedRun } from '../runs/run-index.ts';
import { statusOf } from '../runs/run-index.ts';
import { formatBytes, formatStart, html, layout, type Markup, type Part, runAddress, statusLabels } from './markup.ts';

/** Maximum number of files on the page. The archive contains all files. */
const FILES_SHOWN_MAX = 100;
const FINDINGS_SHOWN_MAX = 20;
const FAULTS_SHOWN_MAX = 60;

interface RunPage {
  readonly run: ListedRun;
  readonly verdict: ShownVerdict | undefined;
  readonly files: RunFiles;
  /** The previous run of the same plan. */
  readonly previous: ListedRun | undefined;
}

/** The page of one run: a short summary of the result, with links to its report, its files and the previous run. */
export function runPage({ run, verdict, files, previous }: RunPage): Markup {
  const address = runAddress(run);
  const status = statusOf(run);
  const hasReport = files.files.some(({ path }) => path === 'report.html');
  return layout({
    title: `${run.plan}, seed ${run.seed}`,
    trail: [{ text: 'runs', href: '/' }, { text: run.plan, href: `/?q=${encodeURIComponent(`plan:${run.plan}`)}` }, { text: run.name }],
    aside: formatStart(run),
    content: html`<section class="outcome ${status}">
<p class="word">${status === 'expected' ? 'violation, expected by the suite' : statusLabels[status]}</p>
<h1>${verdict?.headline ?? (run.running ? 'This run is in progress' : 'This run has no verdict')}</h1>
<p class="lede">${verdict?.lede ?? run.trouble ?? (run.running ? 'Its live view shows the current state.' : 'It ended early. “faultline check” checks what was recorded.')}</p>
<ul class="chips">${facts(run).map((fact) => html`<li>${fact}</li>`)}</ul>
${verdict?.reproduce !== undefined && html`<div class="command"><code>${verdict.reproduce}</code><button type="button" data-copy hidden>copy</button></div>`}
</section>
<ul class="ways">
${run.running && html`<li><a class="way" href="${address}/live"><b>Live view</b> the current state</a></li>`}
<li>${hasReport ? html`<a class="way" href="${address}/report"><b>Report</b> timeline, findings, faults, nodes</a>` : html`<span class="way dim"><b>No report</b> ${run.running ? 'it is created when the run ends' : html`<code>faultline report</code> creates one`}</span>`}</li>
<li><a class="way" href="${address}/download" download><b>Download</b> the whole run as one .tar.gz</a></li>
${previous !== undefined && html`<li><a class="way" href="/diff?run=${encodeURIComponent(`${previous.plan}/${previous.name}`)}&amp;run=${encodeURIComponent(`${run.plan}/${run.name}`)}"><b>Compare</b> with the previous run, of ${formatStart(previous)}</a></li>`}
</ul>
${verdict !== undefined && results(verdict)}
${fileTable(address, files)}`,
  });
}

function facts({ world, system, workload, bugs, seed, durationMs, ops, faultCount }: ListedRun): string[] {
  return [
    system === undefined ? '' : `system ${system}`,
    workload === undefined ? '' : `workload ${workload}`,
    worldNamed(world).realProcesses ? '' : 'simulated',
    ...bugs.map((bug) => `bug ${bug}`),
    `seed ${seed}`,
    durationMs === undefined ? '' : formatDuration(durationMs),
    ops === undefined ? '' : describeOps(ops),
    faultCount === undefined ? '' : plural(faultCount, 'fault'),
  ].filter((fact) => fact !== '');
}

function results({ findings, checkers, faults, latency }: ShownVerdict): Part {
  return [
    findings.length > 0 &&
      html`<section aria-labelledby="findings"><h2 id="findings">${plural(findings.length, 'finding')}</h2>${findings
        .slice(0, FINDINGS_SHOWN_MAX)
        .map(
          ({ title, checker, message }) =>
            html`<article class="panel finding"><h3>${title} <span class="dim">${checker}</span></h3><p class="message">${message}</p></article>`,
        )}${
        findings.length > FINDINGS_SHOWN_MAX && html`<p class="dim">${findings.length - FINDINGS_SHOWN_MAX} more are in the report.</p>`
      }</section>`,
    html`<div class="two"><section aria-labelledby="checkers"><h2 id="checkers">Checkers</h2><div class="panel wide"><table><tbody>${checkers.map(
      ({ name, verdict, reason }) =>
        html`<tr><th scope="row">${name}</th><td class="verdict ${verdictClass(verdict)}">${verdict}</td><td class="reason">${reason}</td></tr>`,
    )}</tbody></table></div></section>
<section aria-labelledby="latency"><h2 id="latency">Latency</h2><div class="panel wide">${
      latency.length === 0
        ? html`<p class="none">Not measured.</p>`
        : html`<table><thead><tr><th scope="col">operation</th><th scope="col" class="number">ok</th><th scope="col" class="number">p50</th><th scope="col" class="number">p95</th><th scope="col" class="number">p99</th><th scope="col" class="number">max</th></tr></thead><tbody>${latency.map(
            ({ f, count, p50Ms, p95Ms, p99Ms, maxMs }) =>
              html`<tr><th scope="row">${f}</th><td class="number">${formatCount(count)}</td>${[p50Ms, p95Ms, p99Ms, maxMs].map((ms) => html`<td class="number">${formatMs(ms)}</td>`)}</tr>`,
          )}</tbody></table>`
    }</div></section></div>`,
    faults.length > 0 &&
      html`<section aria-labelledby="faults"><h2 id="faults">${plural(faults.length, 'fault')}</h2><div class="panel wide"><table><tbody>${faults
        .slice(0, FAULTS_SHOWN_MAX)
        .map(
          ({ id, kind, target, state }) =>
            html`<tr><th scope="row">${id}</th><td>${kind}</td><td>${describeTarget(target)}</td><td class="state ${/^[a-z-]+$/.test(state) && state}">${state}</td></tr>`,
        )}</tbody></table>${faults.length > FAULTS_SHOWN_MAX && html`<p class="dim">${faults.length - FAULTS_SHOWN_MAX} more are in the report.</p>`}</div></section>`,
  ];
}

/** Returns one of three CSS classes, whatever the file contains. */
export function verdictClass(verdict: string | undefined): string {
  return verdict === 'valid' || verdict === 'invalid' ? verdict : 'unknown';
}

function fileTable(address: string, { files, omitted, linkedCount }: RunFiles): Markup {
  const shown = files.slice(0, FILES_SHOWN_MAX);
  const href = (path: string) => `${address}/files/${path.split('/').map(encodeURIComponent).join('/')}`;
  return html`<section aria-labelledby="files"><h2 id="files">Files</h2><div class="panel wide"><table class="files"><tbody>${shown.map(
    ({ path, bytes }) =>
      html`<tr><th scope="row"><a href="${href(path)}">${path}</a></th><td class="number">${formatBytes(bytes)}</td></tr>`,
  )}</tbody></table>${files.length > shown.length && html`<p class="dim">${files.length - shown.length} more are in the download.</p>`}${
    omitted &&
    html`<p class="dim">This folder contains more than ${RUN_FILES_MAX} files: the others are neither listed nor in the download.</p>`
  }${linkedCount > 0 && html`<p class="dim">${plural(linkedCount, 'file')} with a second name (hard links) are not served, because they may belong to another user.</p>`}</div></section>`;
}

/** How often the browser loads the page again if scripts are disabled. */
const RELOAD_SECONDS = 2;

const tiles = [
  ['ok a second', 'rate'],
  ['ok', 'ok'],
  ['fail', 'fail'],
  ['info', 'unknown'],
  ['not answered yet', 'open'],
  ['leader', 'leader'],
] as const;

/** The current state of a run in progress. The script in `page/` updates it, and finds the elements by their `data-live` names. */
export function livePage(run: ListedRun, view: LiveView): Markup {
  const address = runAddress(run);
  const text = (name: string) => view.texts[name];
  return layout({
    title: `Live: ${run.plan}`,
    trail: [{ text: 'runs', href: '/' }, { text: run.plan, href: address }, { text: 'live' }],
    aside: formatStart(run),
    reloadSeconds: RELOAD_SECONDS,
    content: html`<div id="live" data-events="${address}/events" data-run="${address}">
<h1><span class="beat" aria-hidden="true"></span>${run.plan}, seed ${run.seed} <span class="dim" data-live="elapsed">${text('elapsed')}</span></h1>
<p id="live-status" role="status" class="dim">The state when this page was loaded.</p>
<ol class="phases" aria-label="Phases">${view.phases.map((phase) => html`<li class="phase" data-phase="${phase}"${view.phase === phase && html` aria-current="step"`}>${phase}</li>`)}</ol>
<div class="progress" aria-hidden="true"><div data-live="progress"></div></div>
<dl class="tiles">${tiles.map(([title, name]) => html`<div${text(name) === undefined && html` hidden`}><dt>${title}</dt><dd data-live="${name}">${text(name)}</dd></div>`)}</dl>
<section aria-labelledby="rates"><h2 id="rates">Completions in each second, at most <span data-live="top">${text('top')}</span></h2><div class="panel"><svg class="rates" data-live="rates" viewBox="0 0 960 110" preserveAspectRatio="none" role="img" aria-label="Completions in each second"></svg>
<ul class="legend"><li><i class="swatch ok"></i>ok</li><li><i class="swatch fail"></i>fail</li><li><i class="swatch info"></i>unknown</li></ul></div></section>
<div class="two"><section aria-labelledby="in-force"><h2 id="in-force">Faults in force</h2><div class="panel">
<ul data-live="faults">${items(view.faults)}</ul><p class="dim"><span data-live="ended-faults">${text('ended-faults')}</span> ended</p></div></section>
<section aria-labelledby="findings"><h2 id="findings">Findings so far: <span data-live="finding-count">${text('finding-count')}</span></h2><div class="panel" aria-live="polite">
<ul data-live="findings">${items(view.findings)}</ul>
<p class="dim" data-live="judging">${text('judging')}</p></div></section></div>
<p class="dim" data-live="unreadable">${text('unreadable')}</p>
</div>`,
  });
}

function items(list: readonly LiveItem[]): Markup {
  if (list.length === 0) return html`<li class="none">none</li>`;
  return html`${list.map(
    ({ title, beside, pale, below }) =>
      html`<li class="live-item${below !== undefined && ' found'}"><b>${title}</b> ${beside} <span class="dim">${pale}</span>${below !== undefined && html`<br>${below}`}</li>`,
  )}`;
}
