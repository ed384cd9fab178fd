import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { claimPort, Daemon } from '../../support/daemon.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';

useBrowser();

/** More than the six connections that a browser opens to one HTTP/1.1 server. */
const TABS = 8;

/** A headless browser shows all of its tabs. */
function setHidden(page: Page, isHidden: boolean): Promise<unknown> {
  return page.evaluate(`
    Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
}

describe.skipIf(CHROMIUM === undefined)('the page of a member with --no-render', () => {
  let daemon: Daemon;
  let tlsUrl: string;
  beforeAll(async () => {
    tlsUrl = `https://127.0.0.1:${await claimPort()}`;
    daemon = await Daemon.start({ args: ['--no-render', '--auto-tls', '--listen-client-http-urls', tlsUrl] });
    await daemon.confetctl('put', '/first', '1');
  });
  afterAll(() => daemon.stop());

  /** Opens further tabs with the URL of the first, one after the other, and returns all. */
  async function openTabs(first: Page, onLeave = async (_tab: Page): Promise<unknown> => undefined) {
    const tabs = [first];
    for (let tab = first; ; tabs.push(tab)) {
      await tab.getByText('/first').first().waitFor();
      if (tabs.length === TABS) return tabs;
      await onLeave(tab);
      tab = await first.context().newPage();
      await tab.goto(first.url());
    }
  }

  test('says why it has no files', async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    await opened.page.getByText('This member only stores keys').waitFor();
  });

  test('stays up to date in eight tabs over TLS', async () => {
    await using opened = await openPage(`${tlsUrl}/ui#keys`, { ignoreHTTPSErrors: true });
    const tabs = await openTabs(opened.page);
    await daemon.confetctl('put', '/second', '2');
    for (const tab of tabs) await tab.getByText('/second').first().waitFor();
    expect(await opened.page.getByRole('alert').count()).toBe(0);
  });

  test('loads in eight tabs without TLS, and a hidden one catches up when it is shown', async () => {
    await using opened = await openPage(`${daemon.url}/ui#keys`);
    const { page } = opened;
    await openTabs(page, (tab) => setHidden(tab, true));
    await daemon.confetctl('put', '/missed', '3');
    await setHidden(page, false);
    await page.getByText('/missed').first().waitFor();
    await daemon.confetctl('put', '/watched', '4');
    await page.getByText('/watched').first().waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });
});
