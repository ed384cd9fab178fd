/** Takes the screenshot in docs/how-to/keys.md: `npm run demo`. */

import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { abridgeReason } from '../../../src/fleet/hosts/reason.ts';
import { encodeReason } from '../../../src/render/status/index.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { reportedFile } from '../../support/file-status.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';
import { callGateway, put, writeReports } from './fleet.ts';

const IMAGES = resolve(import.meta.dirname, '../../../docs/images');
const FILES = ['/etc/nginx/nginx.conf', '/etc/haproxy/haproxy.cfg', '/etc/prometheus/targets.json'] as const;
/** What nginx 1.22 prints. */
const OUTPUT = `nginx: [emerg] cannot load certificate "/etc/ssl/2027.pem": BIO_new_file() failed (SSL: error:80000002:system library::No such file or directory:calling fopen(/etc/ssl/2027.pem, r) error:10000080:BIO routines::no such file)
nginx: configuration file /etc/nginx/nginx.conf test failed`;
const HOSTS = ['web1', 'web2', 'web3', 'web4', 'web5'];

useBrowser();

test.skipIf(CHROMIUM === undefined)(
  'the screenshot in docs/how-to/keys.md shows which host failed to apply a change, and why',
  async () => {
    const daemon = await Daemon.start({ args: ['--name', 'web1', '--confdir', scratch(), '--report=false'] });
    for (const name of ['root', 'alice']) {
      await callGateway(daemon, 'auth/user/add', { name, password: 'secret' });
      await callGateway(daemon, 'auth/user/grant', { user: name, role: 'root' });
    }
    await callGateway(daemon, 'auth/enable', {});
    const { token } = await callGateway(daemon, 'auth/authenticate', { name: 'alice', password: 'secret' });
    for (const [key, value] of [
      ['/web/servers/1', '10.0.0.11:8080'],
      ['/web/servers/2', '10.0.0.12:8080'],
      ['/web/certificate', '/etc/ssl/2026.pem'],
      ['/web/certificate', '/etc/ssl/2027.pem'],
    ] as const)
      await put(daemon, key, value, token);
    // The first revision is 1, and each put has added one.
    const revision = 5;
    const author = { user: 'alice', certificate: '', member: 'web1', isInternal: false };
    const cause = { key: '/web/certificate', revision, deleted: false, author, at: Date.now() };
    const reason = encodeReason(
      { code: 'CheckFailed', exit: { type: 'exited', code: 1 }, output: OUTPUT, isLocated: false },
      {
        dest: FILES[0],
        isDaemon: true,
        storeFlags: [],
        undos: [{ keys: [cause.key], revision: revision - 1 }],
      },
    );
    const failedFile = reportedFile(FILES[0], 'failed', reason.code, reason.message, {
      reason: abridgeReason(reason),
      revision: revision - 1,
      subtrees: ['/web'],
      cause,
    });
    await writeReports(
      daemon,
      HOSTS.map((name) => ({
        name,
        files: FILES,
        revision,
        problemFiles: name === 'web3' ? [failedFile] : [],
      })),
      token,
    );

    await using opened = await openPage(`${daemon.url}/ui`, {
      viewport: { width: 1100, height: 692 },
      deviceScaleFactor: 2,
    });
    const { page } = opened;
    await page.getByLabel('User').fill('alice');
    await page.getByLabel('Password').fill('secret');
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('heading', { name: '1 file failed on web3' }).waitFor();
    await page.getByRole('button', { name: 'Retry on web3' }).waitFor();
    const browser = await page.context().newCDPSession(page);
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      const { data } = await browser.send('Page.captureScreenshot', { format: 'webp', quality: 60 });
      const picture = Buffer.from(data, 'base64');
      if (process.env.TEST_WRITE_PICTURES === '1')
        writeFileSync(`${IMAGES}/page-${colorScheme}.webp`, picture);
      expect(picture.length).toBeLessThan(100_000);
    }
    await daemon.stop();
  },
);
