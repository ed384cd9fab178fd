import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.js';
import { claimPort, Daemon, scratch } from '../../support/daemon.js';
import { CHROMIUM, openPage, useBrowser } from './browser.js';

useBrowser();

describe.skipIf(CHROMIUM === undefined || process.getuid?.() !== 0)('with --admin-group', () => {
  test('the page tells an ordinary account how to get access, even with the link of --demo', async () => {
    const daemon = await Daemon.start({ args: ['--demo', '--confdir', scratch(), '--admin-group', 'root'] });
    const token = await daemon.process.printed(/#token=\w+/);
    // The browser runs as root, so an ordinary account makes the connections for it.
    const port = await claimPort();
    const relay = `process.setuid('nobody');
      net.createServer((from) => stream.pipeline(from, net.connect(${daemon.clientPort}, '127.0.0.1'), from, () => {}))
        .listen(${port}, '127.0.0.1', () => console.log('ready'))`;
    await new Child(process.execPath, ['-e', relay]).printed('ready');
    await using opened = await openPage(`http://127.0.0.1:${port}/ui${token}`);
    const { page } = opened;
    await page.getByRole('alert').filter({ hasText: "nobody isn't one" }).waitFor();
    expect(await page.getByLabel('Password').count()).toBe(0);
  });
});
