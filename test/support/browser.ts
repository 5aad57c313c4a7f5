import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { reportMissing } from '../../nodes/test-support/programs.ts';
import { findProgram } from '../../src/cluster/local/system-programs.ts';
import { deadline } from './wait.ts';

const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];
const executablePath = process.env['FAULTLINE_CHROMIUM'] || names.map(findProgram).find((path) => path !== undefined);

/** Whether FAULTLINE_CHROMIUM names a browser, or one is on PATH. */
export function hasBrowser(): boolean {
  if (executablePath === undefined) reportMissing(`a browser (FAULTLINE_CHROMIUM, or one of ${names.join(', ')} on PATH)`);
  return executablePath !== undefined;
}

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    // Without this option Playwright passes `--no-sandbox`, which only root needs.
    chromiumSandbox: process.getuid?.() !== 0,
    args: [
      '--disable-gpu',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--no-first-run',
      // Each new page would load the menus of an address bar that nobody sees, which takes longer than our page.
      '--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup',
    ],
    timeout: deadline.timeout,
    ...(executablePath === undefined ? {} : { executablePath }),
  });
}

export interface Opened {
  readonly page: Page;
  /** What the page wrote to the console, its errors, and its requests to other places than `origin`. Empty if all is well. */
  readonly complaints: string[];
}

/** The page of each browser. A new one would take longer to make than ours takes to load. */
const pages = new WeakMap<Browser, Page>();

/** Opens `url` as it looks with these options, in place of what was opened before. */
export async function openPage(
  browser: Browser,
  url: string,
  origin: string,
  { colorScheme = 'light', javaScriptEnabled = true }: Pick<BrowserContextOptions, 'colorScheme' | 'javaScriptEnabled'> = {},
): Promise<Opened> {
  const page = (javaScriptEnabled ? pages.get(browser) : undefined) ?? (await browser.newPage({ javaScriptEnabled }));
  if (javaScriptEnabled) pages.set(browser, page);
  page.setDefaultTimeout(deadline.timeout);
  page.removeAllListeners();
  await page.goto('about:blank');
  await page.mouse.move(0, 0);
  await page.emulateMedia({ colorScheme, media: null });
  await page.setViewportSize({ width: 1300, height: 900 });
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('request', (request) => request.url().startsWith(origin) || complaints.push(`asked for ${request.url()}`));
  await page.goto(url);
  return { page, complaints };
}
