import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DAY_MS } from '../../../src/lib/net/index.ts';
import { issue } from '../../support/certificates.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { samplesOf, scrape } from '../../support/metrics.ts';

const FILES = { 'templates/a': '', 'conf.d/a.toml': '[template]\nsrc = "a"\ndest = "a"\n' };

async function gauge(endpoint: string): Promise<string[]> {
  const samples = samplesOf(await scrape(endpoint), 'confetd_problem');
  return samples.map(({ labels }) => `${labels.reason} ${labels.severity} ${labels.subject}`.trim());
}

async function certificate(days: number) {
  const { crt, key } = await issue('host', { validToMs: Date.now() + days * DAY_MS });
  return { 'host.crt': crt, 'host.key': key };
}

test.each([
  ['with files', ['--confdir', '.']],
  ['without a renderer', ['--no-render']],
])('the failing backup of a member %s is in the status and the gauge, until it works', async (_, flags) => {
  const cwd = directoryWith(FILES);
  const member = await Daemon.start({
    cwd,
    args: [...flags, '--snapshot-dir=backups', '--snapshot-every=1s'],
  });
  onTestFinished(async () => {
    await member.stop();
  });
  await eventually(async () => expect(await gauge(member.endpoint)).toEqual(['BackupFailed warning']));
  const { code, stdout } = await member.confetctl('status');
  expect([code, stdout.match(/^.*no snapshot was saved/gm)]).toEqual([
    1,
    ['error: member default: no snapshot was saved'],
  ]);

  mkdirSync(join(cwd, 'backups'));
  await eventually(async () => expect(await gauge(member.endpoint)).toEqual([]));
  expect((await member.confetctl('status')).stdout).not.toContain('snapshot');
});

test.each([
  ['a proxy', ['--proxy=on']],
  ['a daemon that only renders', []],
])('%s lists a certificate that expires or is unusable, until it is renewed', async (_, flags) => {
  const store = await Daemon.start({ args: ['--no-render'] });
  const cwd = directoryWith({ ...FILES, ...(await certificate(5)) });
  const [plain, secure] = [`127.0.0.1:${await claimPort()}`, `127.0.0.1:${await claimPort()}`];
  const daemon = spawnConfetd(
    [
      ...['--backend=etcdv3', `--node=${store.url}`, '--watch', '--confdir=.', `--state-dir=${scratch()}`],
      ...[
        `--listen-client-urls=http://${plain},https://${secure}`,
        '--cert-file=host.crt',
        '--key-file=host.key',
      ],
      ...flags,
    ],
    { cwd },
  );
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
    await store.stop();
  });
  const status = async () => (await confetctl(['--endpoints', plain, 'status', '--local'])).stdout;
  const expires = 'TlsCertificateExpires warning --cert-file';
  await eventually(async () => expect(await gauge(plain)).toEqual([expires]), { what: () => daemon.output });
  expect(await status()).toContain('the certificate of --cert-file expires in 5 days');

  rmSync(join(cwd, 'host.key'));
  await eventually(async () => expect(await gauge(plain)).toContain('TlsFilesUnusable warning --cert-file'));
  expect(await status()).toContain('--key-file host.key: no such file');

  writeFiles(cwd, await certificate(100));
  await eventually(async () => expect(await gauge(plain)).toEqual([]));
  expect(await status()).not.toMatch(/--(cert|key)-file/);
});

test('of a bundle of CAs, the one that has issued the certificate of the daemon counts', async () => {
  const inDays = (days: number) => ({ ca: true, validToMs: Date.now() + days * DAY_MS });
  const [unused, old, next] = await Promise.all([
    issue('unused', inDays(-100)),
    issue('CA', inDays(5)),
    issue('CA', inDays(1000)),
  ]);
  const { crt, key, privateKey } = await issue('host', { by: old });
  const cwd = directoryWith({ 'ca.crt': unused.crt + next.crt + old.crt, 'host.crt': crt, 'host.key': key });
  const [plain, secure] = [`127.0.0.1:${await claimPort()}`, `127.0.0.1:${await claimPort()}`];
  const daemon = spawnConfetd(
    [
      ...[
        '--no-render',
        `--data-dir=${scratch()}`,
        `--listen-peer-urls=http://127.0.0.1:${await claimPort()}`,
      ],
      ...[
        `--listen-client-urls=http://${plain},https://${secure}`,
        `--advertise-client-urls=http://${plain}`,
      ],
      ...['--cert-file=host.crt', '--key-file=host.key', '--trusted-ca-file=ca.crt'],
    ],
    { cwd },
  );
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
  });
  const daysLeft = async () => {
    const samples = samplesOf(await scrape(plain), 'confetd_certificate_expiry_timestamp_seconds');
    const seconds = samples.find(({ labels }) => labels.flag === '--trusted-ca-file')?.value ?? 0;
    return Math.round((seconds * 1000 - Date.now()) / DAY_MS);
  };
  expect(await eventually(daysLeft, { what: () => daemon.output })).toBe(5);
  await eventually(async () =>
    expect(await gauge(plain)).toEqual(['TlsCertificateExpires warning --trusted-ca-file']),
  );
  await daemon.printed('--trusted-ca-file ca.crt expires in 5 days');

  writeFiles(cwd, { 'host.crt': (await issue('host', { by: next, privateKey })).crt });
  await eventually(async () => expect(await gauge(plain)).toEqual([]));
  expect(await daysLeft()).toBe(1000);
});
