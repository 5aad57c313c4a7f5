import type { ComponentChildren, VNode } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { Banner } from '../../report/html/page/index.ts';
import { readable } from '../../report/index.ts';
import type { ListedRun } from '../runs/run-index.ts';

/** Preact escapes the texts, and `readable` their control characters: names, keys and values come from files and clients. */
export function renderPage(page: VNode): string {
  return `<!doctype html>${readable(renderToString(page), { lines: true })}`;
}

interface LayoutProps {
  readonly title: string;
  /** The pages between the list of runs and this one. */
  readonly parent?: VNode;
  /** The name of this page in the header. The list of runs has none. */
  readonly name?: string;
  /** Shown at the right of the header. */
  readonly aside?: string;
  /** How often the page is loaded again if scripts are disabled. */
  readonly reloadSeconds?: number;
  readonly children: ComponentChildren;
}

/** The common parts of all pages: the header, the script and the style sheet. */
export function Layout({ title, parent, name, aside, reloadSeconds, children }: LayoutProps): VNode {
  return (
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <title>{title} (Faultline)</title>
        <link rel="icon" href="/assets/icon.svg" type="image/svg+xml" />
        <link rel="stylesheet" href="/assets/page.css" />
        <script src="/assets/page.js" defer />
        <noscript>{reloadSeconds !== undefined && <meta http-equiv="refresh" content={`${reloadSeconds}`} />}</noscript>
      </head>
      <body>
        <header>
          <a class="spoken" href="#content">
            Skip to the content
          </a>
          <b>faultline</b>
          <nav aria-label="Breadcrumb">
            <a href="/">runs</a>
            {parent !== undefined && <> / {parent}</>}
            {name !== undefined && <span aria-current="page"> / {name}</span>}
          </nav>
          <span class="right">{aside}</span>
        </header>
        <main id="content">{children}</main>
      </body>
    </html>
  );
}

/** Shows an error in one sentence, with a link to the list of runs. */
export function errorPage(status: number, why: string): VNode {
  return (
    <Layout title={`${status}`} name={`${status}`}>
      <Banner tone="broken" word={`${status}`} headline={why}>
        <a href="/">All runs</a>
      </Banner>
    </Layout>
  );
}

export function runAddress({ plan, name }: ListedRun): string {
  return `/runs/${encodeURIComponent(plan)}/${encodeURIComponent(name)}`;
}

export function diffAddress(before: ListedRun, after: ListedRun): string {
  return `/diff?${new URLSearchParams([before, after].map(({ plan, name }) => ['run', `${plan}/${name}`]))}`;
}

/** The start time from the folder's name, such as `2026-11-21 06:37:25 UTC`. */
export function formatStart({ startedAtMs }: ListedRun): string {
  return `${new Date(startedAtMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}
