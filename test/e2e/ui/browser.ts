import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Daemon } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';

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
      await context.close();
      expect(errors).toEqual([]);
    },
  };
}

/** Flags for confetctl: hashing a password takes long on a busy machine. */
export const LONG_TIMEOUT_FLAGS = ['--command-timeout', '60s'];

/** Opens the page and signs in. `fragment` selects a view, such as `#keys`. */
export async function openSignedIn(
  daemon: Daemon,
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
