import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KVService, TxnRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { issue, rsaKey } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { newestNginx, peer } from '../../support/peers.ts';
import { channelTo, unary } from '../../support/unary.ts';
import { Load } from './load.ts';
import { HAPROXY, keyPairFiles, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';
import { connectTls, issueKeyPair, servedSerial } from './tls.ts';

interface FileStatus {
  readonly dest: string;
  readonly state: string;
  readonly failures: number;
  readonly swaps: number;
}

/**
 * Starts a proxy with one TLS site, and a daemon that manages its main file, its certificate and its key as separate
 * resources without a `[[group]]`. Each directory below /sites adds a certificate, and each
 * name in the list `sites` a site with that certificate.
 */
async function startSite(
  proxy: ProxyKind,
  certificateService = proxy.service,
  env: Record<string, string> = {},
  sites = 'lsdir "/sites"',
) {
  const directory = scratch();
  const port = await claimPort();
  const first = await issueKeyPair();
  const site = (text: string) => proxy.tlsSite(port, `${directory}/site.crt`, text);
  const moreSites = `{{range ${sites}}}${proxy.tlsSite('{{.}}', `${directory}/{{.}}.crt`)}{{end}}`;
  const service = certificateService(directory);
  const perSite = (file: string, key: string) => `[[template]]
src = "${key}.tmpl"
dest = "${directory}/{{name}}.${file}"
for_each = "/sites/*"
keys = ["/sites/{{name}}"]
service = ${service}
`;
  const itemValue = (key: string) => `{{getv (printf "%s/${key}" (getenv "CONFETD_ITEM"))}}\n`;
  writeFiles(directory, {
    [proxy.file]: proxy.config(site('hello')),
    'site.crt': `${first.crt}\n`,
    'site.crt.key': `${first.key}\n`,
    ...resourceFiles(
      directory,
      proxy.file,
      proxy.config(`${site('{{getv "/web/text"}}')}${moreSites}{{getv "/web/more" ""}}`),
      ['/'],
      `service = ${proxy.service(directory)}`,
    ),
    ...keyPairFiles(directory, 'site.crt', '/tls', service),
    'conf.d/sites.toml': perSite('crt', 'crt') + perSite('crt.key', 'key'),
    'templates/crt.tmpl': itemValue('crt'),
    'templates/key.tmpl': itemValue('key'),
  });
  const master = proxy.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await eventually(() => servedSerial(port), { what: () => master.output });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory], env });
  const client = channelTo(daemon.endpoint);
  onTestFinished(async () => {
    client.close();
    await daemon.stop();
  });

  /** Puts the keys in one transaction. */
  const put = async (values: Readonly<Record<string, string>>): Promise<void> => {
    const success = Object.entries(values).map(([key, value]) => ({
      request: { $case: 'requestPut' as const, value: { key: Buffer.from(key), value: Buffer.from(value) } },
    }));
    expect(await unary(client, KVService.txn, TxnRequest.fromPartial({ success }), 10_000)).toHaveProperty(
      'response',
    );
  };
  const files = async (): Promise<Record<string, FileStatus>> => {
    const { stdout, stderr } = await daemon.confetctl('status', '--local', '-w', 'json');
    expect(stdout, stderr).not.toBe('');
    const { resources } = JSON.parse(stdout);
    return Object.fromEntries(resources.map((file: FileStatus) => [basename(file.dest), file]));
  };
  const until = (attempt: () => Promise<void>) =>
    eventually(attempt, { timeoutMs: 15_000, what: () => daemon.process.output.slice(-5_000) });
  const untilState = (name: string, state: string) =>
    until(async () => expect((await files())[name]).toMatchObject({ state }));
  const untilUpToDate = () =>
    until(async () => expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 }));
  const untilServed = (serial: number, at = port) =>
    until(async () => expect(await servedSerial(at)).toBe(serial));

  await put({ '/web/text': 'hello', '/tls/crt': first.crt, '/tls/key': first.key });
  await untilUpToDate();
  const load = new Load(port, 20, { connect: connectTls });
  onTestFinished(async () => {
    await load.stop();
  });
  return { directory, port, first, daemon, load, put, files, untilState, untilUpToDate, untilServed };
}

const FILES = { crt: 'site.crt', key: 'site.crt.key' } as const;

for (const proxy of [NGINX, HAPROXY]) {
  describe.skipIf(peer(proxy.name) === undefined)(`certificates of ${proxy.name}`, () => {
    test.each([
      ['crt', 'key'],
      ['key', 'crt'],
    ] as const)('a renewal is served if its %s is put before its %s', async (earlier, later) => {
      const { port, first, load, put, untilState, untilUpToDate, untilServed } = await startSite(proxy);
      const renewed = await issueKeyPair();
      await put({ [`/tls/${earlier}`]: renewed[earlier] });
      await untilState(FILES[earlier], 'failed');
      expect(await servedSerial(port)).toBe(first.serial);

      await put({ [`/tls/${later}`]: renewed[later] });
      await untilServed(renewed.serial);
      await untilUpToDate();
      expect((await load.stop()).failures).toEqual([]);
    });

    test('a key of another type, or an expired pair, is refused before the swap, also by --check', async () => {
      const { port, first, daemon, load, put, files, untilUpToDate, untilServed } = await startSite(proxy);
      await load.stop();
      const before = await files();
      const checked = await daemon.confetctl('put', '--check', '--', '/tls/key', rsaKey());
      expect(checked).toMatchObject({ code: 1 });
      expect(checked.stdout + checked.stderr).toMatch(/don't\s+belong\s+together/);
      expect(await daemon.confetctl('put', '--wait', '--', '/tls/key', rsaKey())).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/don't\s+belong\s+together/),
      });
      const { crt, key } = await issue('site', { validToMs: Date.UTC(2021, 0, 1), serial: '7777' });
      await put({ '/tls/crt': crt, '/tls/key': key });
      expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 1 });
      expect(await files()).toMatchObject({
        [FILES.crt]: { state: 'blocked', swaps: before[FILES.crt]?.swaps },
        [FILES.key]: { state: 'failed', swaps: before[FILES.key]?.swaps },
      });
      expect(await servedSerial(port)).toBe(first.serial);

      await daemon.confetctl('accept', FILES.crt);
      await untilServed(0x7777);
      await untilUpToDate();
    });

    test('a new site with its certificate and key in one transaction passes at the first try', async () => {
      const { daemon, load, put, files, untilServed } = await startSite(proxy);
      const port = await claimPort();
      const { crt, key, serial } = await issueKeyPair();
      await put({ [`/sites/${port}/crt`]: crt, [`/sites/${port}/key`]: key });
      expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0, stderr: '' });
      await untilServed(serial, port);
      const applied = { state: 'up_to_date', failures: 0 };
      expect(await files()).toMatchObject({
        [proxy.file]: applied,
        [`${port}.crt`]: applied,
        [`${port}.crt.key`]: applied,
      });
      expect((await load.stop()).failures).toEqual([]);
    });

    test("a broken certificate doesn't delay a change of the main file", async () => {
      const { directory, port, first, daemon, load, put, files, untilState } = await startSite(proxy);
      await put({ '/tls/crt': (await issueKeyPair()).crt });
      await untilState(FILES.crt, 'failed');
      await daemon.confetctl('put', '--wait', '/web/text', 'changed');
      await untilState(proxy.file, 'up_to_date');
      expect(await files()).toMatchObject({ [proxy.file]: { failures: 0 } });
      expect(readFileSync(join(directory, proxy.file), 'utf8')).toContain('changed');
      await eventually(async () => {
        const socket = connectTls(port);
        socket.write('GET / HTTP/1.0\r\n\r\n');
        expect((await socket.toArray()).join('')).toMatch(/changed$/);
      });
      expect(await servedSerial(port)).toBe(first.serial);
      expect((await load.stop()).failures).toEqual([]);
    });

    test("a broken main file doesn't delay a renewal", async () => {
      const { load, put, files, untilState, untilServed } = await startSite(proxy);
      await put({ '/web/more': 'nonsense;' });
      await untilState(proxy.file, 'failed');
      const { crt, key, serial } = await issueKeyPair();
      await put({ '/tls/crt': crt, '/tls/key': key });
      await untilServed(serial);
      expect(await files()).toMatchObject({ [FILES.crt]: { failures: 0 }, [FILES.key]: { failures: 0 } });
      expect((await load.stop()).failures).toEqual([]);
    });

    test('a certificate names its instance by config alone', async () => {
      const { daemon, put, untilUpToDate, untilServed } = await startSite(
        proxy,
        (directory) => `{ name = "${proxy.name}", config = "${directory}/${proxy.file}" }`,
      );
      const { crt, key, serial } = await issueKeyPair();
      await put({ '/tls/crt': crt, '/tls/key': key });
      await untilServed(serial);
      await untilUpToDate();
      const { stdout } = await daemon.confetctl('status', '--local');
      expect(stdout.match(/^up to date .*site\.crt.* loaded by \w+$/gm) ?? stdout).toHaveLength(2);
    });
  });
}

test.skipIf(peer('haproxy') === undefined)(
  'HAProxy gets a renewal without a reload, and the key is shown nowhere',
  async () => {
    const { port, daemon, load, put, untilUpToDate } = await startSite(HAPROXY);
    const { crt, key, serial } = await issueKeyPair();
    await put({ '/tls/crt': crt, '/tls/key': key });
    await untilUpToDate();
    expect(await servedSerial(port)).toBe(serial);
    const { stdout } = await daemon.confetctl('why', '--local', FILES.crt);
    expect(stdout).toContain('certificates without a reload: 1 replaced');
    expect(`${stdout}${daemon.process.output}`).not.toContain(key.split('\n')[1]);
    expect((await load.stop()).failures).toEqual([]);
  },
);

describe.skipIf(peer('nginx') === undefined)('certificates of nginx', () => {
  test("a new site is refused until the key that was stored earlier is its certificate's", async () => {
    const { daemon, load, put, untilUpToDate, untilServed } = await startSite(
      NGINX,
      undefined,
      {},
      'ls "/enabled"',
    );
    await load.stop();
    const [port, { crt, key, serial }] = [await claimPort(), await issueKeyPair()];
    // nginx's own check accepts a key of another type than the certificate's.
    await put({ [`/sites/${port}/crt`]: crt, [`/sites/${port}/key`]: rsaKey() });
    await untilUpToDate();
    for (const flags of [['--check'], ['--wait', '--check=false']]) {
      const { code, stdout, stderr } = await daemon.confetctl('put', ...flags, `/enabled/${port}`, 'yes');
      expect([code, stdout + stderr]).toEqual([1, expect.stringMatching(/don't\s+belong\s+together/)]);
    }

    await put({ [`/sites/${port}/key`]: key });
    await untilServed(serial, port);
    await untilUpToDate();
  });

  test('ten renewals cost one nginx -t, and no other program', async () => {
    const bin = scratch();
    for (const name of ['nginx', 'openssl', 'awk', 'grep', 'sed']) {
      writeFiles(bin, {
        [name]: `#!/bin/sh\necho ${name} "$@" >>${bin}/calls\nPATH=\${PATH#*:} exec ${name} "$@"\n`,
      });
      chmodSync(join(bin, name), 0o755);
    }
    const PATH = `${bin}:${process.env.PATH}:/usr/sbin`;
    const { daemon, load, put, untilServed } = await startSite(NGINX, NGINX.service, { PATH });
    await load.stop();
    const ports: number[] = [];
    while (ports.length < 10) ports.push(await claimPort());
    for (const serial of [1_000, 1_001]) {
      const values: Record<string, string> = {};
      for (const port of ports) {
        const { crt, key } = await issueKeyPair(serial);
        Object.assign(values, { [`/sites/${port}/crt`]: crt, [`/sites/${port}/key`]: key });
      }
      writeFileSync(join(bin, 'calls'), '');
      await put(values);
      expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
      for (const port of ports) await untilServed(serial, port);
    }
    expect(readFileSync(join(bin, 'calls'), 'utf8')).toMatch(/^nginx .*-t .*\n$/);
  });

  test.skipIf(process.getuid?.() !== 0)(
    'a path with a variable needs a key that the workers can read',
    async () => {
      const late = (directory: string) => `server { listen unix:${directory}/late.sock ssl;
      ssl_certificate late/$ssl_server_name; ssl_certificate_key late/$ssl_server_name.key; }`;
      const { directory, load, put, files, untilState, untilUpToDate } = await startSite(NGINX);
      await load.stop();
      await put({ '/web/more': late(directory) });
      await untilUpToDate();
      const { crt, key } = await issue('a.test');
      const resource = (name: string, settings: string) =>
        `[[template]]\nsrc = "${name}.late.tmpl"\nkeys = ["/late"]\nservice = ${NGINX.service(directory)}\n${settings}\n`;
      const declare = (settings: string) =>
        writeFiles(directory, {
          'late/.keep': '',
          'templates/crt.late.tmpl': crt,
          'templates/key.late.tmpl': key,
          'conf.d/late.toml':
            resource('crt', `dest = "${directory}/late/a.test"`) +
            resource('key', `dest = "${directory}/late/a.test.key"\nmode = "0600"\n${settings}`),
        });
      declare('');
      await untilState('a.test.key', 'failed');
      expect(await files()).toMatchObject({
        'a.test': { reason: { message: expect.stringContaining('no private key') } },
        'a.test.key': { reason: { message: expect.stringContaining('account nobody') } },
      });
      declare('owner = "nobody"');
      await untilState('a.test', 'up_to_date');
      await untilState('a.test.key', 'up_to_date');
    },
  );
});

test.skipIf(newestNginx() === undefined)(
  'nginx from 1.27.4 on presents each version of a file that is overwritten within a second',
  async () => {
    const nginx = newestNginx() ?? '';
    const directory = scratch();
    const port = await claimPort();
    const site = `server { listen 127.0.0.1:${port} ssl; ssl_certificate site.pem; ssl_certificate_key site.pem; }`;
    const pem = (serial: number) => issueKeyPair(serial).then(({ crt, key }) => crt + key);
    writeFiles(directory, {
      // This build's default group doesn't exist on Debian.
      'nginx.conf': `user root;\n${NGINX.config(site)}`,
      'site.pem': await pem(1),
      'run/.keep': '',
      'var/log/nginx/.keep': '',
      ...resourceFiles(
        directory,
        'site.pem',
        '{{getv "/pem"}}',
        ['/pem'],
        `in_place = true\nmin_reload_interval = "0s"\nservice = ${NGINX.service(directory)}`,
      ),
    });
    const master = new Child(nginx, ['-p', directory, '-c', `${directory}/nginx.conf`, '-g', 'daemon off;']);
    onTestFinished(async () => {
      await master.end('SIGTERM');
    });
    await eventually(() => servedSerial(port), { what: () => master.output });
    const env = { PATH: `${dirname(nginx)}:${process.env.PATH}` };
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory], env });
    onTestFinished(async () => {
      await daemon.stop();
    });
    for (let serial = 2; serial < 10; serial++) {
      expect(await daemon.confetctl('put', '--wait', '--', '/pem', await pem(serial))).toMatchObject({
        code: 0,
      });
      await eventually(async () => expect(await servedSerial(port)).toBe(serial));
    }
  },
);
