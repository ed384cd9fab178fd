import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RESERVED_DIRECTORY } from '../../../../src/lib/keyspace.ts';
import { CHROMIUM, openSignedIn, POLL_OPTIONS, useBrowser } from '../../../e2e/ui/browser.ts';
import { callGateway, put, writeReports } from '../../../e2e/ui/fleet.ts';
import { Daemon, scratch } from '../../../support/daemon.ts';
import { reportedFile } from '../../../support/file-status.ts';

useBrowser();

const DAYS = 7;
const STEPS_PER_DAY = 3;
const STEP_MS = 86_400_000 / STEPS_PER_DAY;
/** A page that kept the keys of each step would grow by about a megabyte a day. */
const KEYS = 100;
const VALUE = Buffer.alloc(2_000, 'x').toString('base64');

const base64 = (text: string) => Buffer.from(text).toString('base64');

/** Measures the page's heap, DOM nodes and listeners after a garbage collection. */
async function memoryUsage(page: Page) {
  const tools = await page.context().newCDPSession(page);
  await tools.send('HeapProfiler.collectGarbage');
  const { usedSize: bytes } = await tools.send('Runtime.getHeapUsage');
  const { nodes, jsEventListeners: listeners } = await tools.send('Memory.getDOMCounters');
  await tools.detach();
  return { bytes, nodes, listeners };
}

describe.skipIf(CHROMIUM === undefined)('a page that is open for a week', () => {
  let daemon: Daemon;
  let token = '';
  const root = { name: 'root', password: 'secret' };
  const authenticate = async () => {
    ({ token = '' } = await callGateway(daemon, 'auth/authenticate', root));
  };
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch(), '--bcrypt-cost', '4'] });
    await callGateway(daemon, 'auth/user/add', root);
    await callGateway(daemon, 'auth/user/grant', { user: 'root', role: 'root' });
    await callGateway(daemon, 'auth/enable', {});
    await authenticate();
  });
  afterAll(() => daemon.stop());

  /**
   * Writes new keys, creates and deletes reserved keys, and reports a failure on another host. Returns the failure's
   * reason.
   */
  async function change(step: number): Promise<string> {
    const transient = `${RESERVED_DIRECTORY}transient/`;
    for (const directory of ['/web/', transient]) {
      const success = Array.from({ length: KEYS }, (_, index) => ({
        request_put: { key: base64(`${directory}${step}/${index}`), value: VALUE },
      }));
      await callGateway(daemon, 'kv/txn', { success }, token);
    }
    await callGateway(
      daemon,
      'kv/deleterange',
      { key: base64(transient), range_end: base64(`${transient}~`) },
      token,
    );
    await put(daemon, '/web/step', `value ${step}.`, token);
    const failed = reportedFile('/a', 'failed', 'CheckFailed', `broken in step ${step}.`, {
      revision: 1,
      subtrees: ['/web'],
    });
    const hosts = [0, 1].map((index) => ({
      name: `web${index}`,
      files: ['/a', '/b'],
      problemFiles: index === step % 2 ? [failed] : [],
    }));
    await writeReports(daemon, hosts, token);
    return failed.reason.message;
  }

  test("stays connected and correct, and doesn't leak memory", async () => {
    await using opened = await openSignedIn(daemon, root.name, root.password);
    const { page } = opened;
    await page.getByText('Leader').waitFor();
    await page.clock.install();
    const watches = new Set<unknown>();
    page.on('request', (request) => request.url().endsWith('/watch') && watches.add(request));
    page.on('requestfailed', (request) => watches.delete(request));
    page.on('requestfinished', (request) => watches.delete(request));
    await page.reload();
    const expectText = (text: string) =>
      expect
        .poll(
          async () => {
            await page.clock.fastForward(1_000);
            return page.textContent('body');
          },
          { ...POLL_OPTIONS, interval: 10 },
        )
        .toContain(text);

    const disruptions: Readonly<Record<number, () => Promise<void>>> = {
      // The history that the page has seen is compacted while the page is offline.
      2: async () => {
        await page.context().setOffline(true);
        await expectText('No connection');
        await change(-2);
        const { header } = await callGateway(daemon, 'maintenance/status', {}, token);
        await callGateway(daemon, 'kv/compaction', { revision: header?.revision }, token);
        await page.context().setOffline(false);
      },
      // Changing the password invalidates all tokens, as their expiry would.
      3: async () => {
        await callGateway(daemon, 'auth/user/changepw', root, token);
        await authenticate();
        await expectText('Your session has expired');
        await page.getByLabel('User').fill(root.name);
        await page.getByLabel('Password').fill(root.password);
        await page.keyboard.press('Enter');
        // If the clock jumped ahead before the response, the sign-in would time out.
        await page.getByLabel('Password').waitFor({ state: 'detached' });
      },
      4: () => page.evaluate("void dispatchEvent(new Event('online'))"),
    };
    const sizes = [];
    for (let day = 0; day < DAYS; day++) {
      await disruptions[day]?.();
      for (let step = day * STEPS_PER_DAY; step < (day + 1) * STEPS_PER_DAY; step++) {
        await page.clock.fastForward(STEP_MS);
        await expectText(await change(step));
        await expectText(`value ${step}.`);
        await expectText(`1 file failed on web${step % 2}`);
      }
      if (day === 1 || day === DAYS - 1) sizes.push(await memoryUsage(page));
    }

    expect(await page.getByRole('alert').count()).toBe(0);
    expect(await page.locator('.changes tbody tr').count()).toBe(10);
    await expect.poll(() => watches.size, POLL_OPTIONS).toBe(1);
    const [early, late] = sizes;
    expect(late?.nodes).toBeLessThan(1.5 * (early?.nodes ?? 0));
    expect(late?.listeners).toBeLessThan(1.5 * (early?.listeners ?? 0));
    expect(late?.bytes).toBeLessThan((early?.bytes ?? 0) + 1_500_000);
  });
});
