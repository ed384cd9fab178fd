import { join } from 'node:path';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Daemon } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

/** Options for `expect.poll`: the page updates a moment after an input. */
export const POLL_OPTIONS = { timeout: 10_000 };

export const CHROMIUM = peer('chromium');

/** Without these flags, Chromium contacts its vendor's servers at each start. */
const ARGS = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
];

let browser: Browser | undefined;

/** Starts one browser for a test file. To be called at the top of the file. */
export function useBrowser(): void {
  beforeAll(async () => {
    if (CHROMIUM !== undefined) browser = await chromium.launch({ executablePath: CHROMIUM, args: ARGS });
  });
  afterAll(() => browser?.close());
}

export interface OpenPage extends AsyncDisposable {
  readonly page: Page;
}

/**
 * Opens the page in a new profile. Disposing of the result fails if the page had errors or violated its content
 * security policy.
 */
export async function openPage(url: string, options: BrowserContextOptions = {}): Promise<OpenPage> {
  if (browser === undefined) throw new Error('useBrowser() is missing');
  const context = await browser.newContext({ viewport: { width: 1300, height: 900 }, ...options });
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error.stack)));
  page.on('console', (message) => {
    // The browser itself reports requests that were rejected or got no response.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      errors.push(message.text());
  });
  await page.goto(url);
  return {
    page,
    async [Symbol.asyncDispose]() {
      // A route handler that is still running when the page closes would fail with an unhandled rejection.
      await page.unrouteAll({ behavior: 'wait' });
      await context.close();
      expect(errors).toEqual([]);
    },
  };
}

/** Flags for confetctl: hashing a password takes long on a busy machine. */
export const LONG_TIMEOUT_FLAGS = ['--command-timeout', '60s'];

/** Opens the page and signs in. `fragment` selects a view, such as `#keys`. */
export async function openSignedIn(
  daemon: Pick<Daemon, 'url'>,
  user: string,
  password: string,
  fragment = '',
): Promise<OpenPage> {
  const opened = await openPage(`${daemon.url}/ui${fragment}`);
  await opened.page.getByLabel('User').fill(user);
  await opened.page.getByLabel('Password').fill(password);
  await opened.page.getByRole('button', { name: 'Sign in' }).click();
  return opened;
}

const APPEARANCES = [
  { name: 'light', colorScheme: 'light', width: 1300 },
  { name: 'dark', colorScheme: 'dark', width: 1300 },
  { name: 'narrow', colorScheme: 'light', width: 380 },
] as const;

/**
 * Checks the current view in light, in dark and at 380 px: axe-core finds nothing, and the page doesn't scroll
 * sideways. If UI_SCREENSHOTS names a directory, pictures are saved there as `VIEW-light.png` and so on.
 */
export async function expectAccessible(page: Page, view: string): Promise<void> {
  const viewport = page.viewportSize();
  // The content security policy would block a script element.
  await page.evaluate(axe.source);
  const faults: string[] = [];
  for (const { name, colorScheme, width } of APPEARANCES) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    await page.setViewportSize({ width, height: 900 });
    // Without `preload: false`, axe-core fetches the style sheets, only for rules that don't apply here.
    const violations = await page.evaluate<axe.Result[]>(
      `axe.run({ resultTypes: ['violations'], preload: false }).then((result) => result.violations)`,
    );
    for (const { id, nodes } of violations)
      for (const node of nodes) faults.push(`${name}: ${id}: ${node.html}: ${node.failureSummary}`);
    const overflow = await page.evaluate<number>(
      'document.documentElement.scrollWidth - document.documentElement.clientWidth',
    );
    if (overflow > 0) faults.push(`${name}: scrolls sideways by ${overflow} px`);
    const directory = process.env.UI_SCREENSHOTS;
    if (directory) await page.screenshot({ path: join(directory, `${view}-${name}.png`), fullPage: true });
  }
  await page.emulateMedia({ colorScheme: 'light', reducedMotion: null });
  if (viewport !== null) await page.setViewportSize(viewport);
  expect(faults, view).toEqual([]);
}
