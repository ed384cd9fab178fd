import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, scratch } from '../../support/daemon.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined || process.getuid?.() !== 0)("in another account's browser", () => {
  test('the page says how to get access, and the link of --demo gives it', async () => {
    const daemon = await Daemon.start({ args: ['--demo', '--confdir', scratch()] });
    const token = await daemon.process.printed(/#token=\w+/);
    // The browser runs as root, so an ordinary account makes the connections for it.
    const port = await claimPort();
    const relay = `process.setuid('nobody');
      net.createServer((from) => stream.pipeline(from, net.connect(${daemon.clientPort}, '127.0.0.1'), from, () => {}))
        .listen(${port}, '127.0.0.1', () => console.log('ready'))`;
    await new Child(process.execPath, ['-e', relay]).printed('ready');
    await using opened = await openPage(`http://127.0.0.1:${port}/ui`);
    const { page } = opened;
    await page.getByRole('alert').filter({ hasText: "nobody isn't one" }).waitFor();
    expect(await page.getByLabel('Password').count()).toBe(0);
    await page.goto(`http://127.0.0.1:${port}/ui${token}`);
    await page.getByRole('link', { name: 'Keys', exact: true }).first().click();
    await page.getByRole('button', { name: 'New key', exact: true }).waitFor();
  });
});
