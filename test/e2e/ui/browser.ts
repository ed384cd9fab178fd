import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { peer } from '../../support/peers.js';

/** For `expect.poll`: the page follows a moment after an input. */
export const PATIENCE = { timeout: 10_000 };

export const CHROMIUM = peer('chromium');

/** Chromium otherwise tries to reach its maker's servers at each start. */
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

/** Opens the page in a new profile. When it is disposed of, fails if the page had errors or broke its policy. */
export async function openPage(url: string, options: BrowserContextOptions = {}): Promise<OpenPage> {
  if (browser === undefined) throw new Error('useBrowser() is missing');
  const context = await browser.newContext({ viewport: { width: 1300, height: 900 }, ...options });
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error.stack)));
  page.on('console', (message) => {
    // The browser itself reports requests that were refused or got no response.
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
