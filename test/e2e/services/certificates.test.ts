import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KVService, TxnRequest } from '../../../src/proto/generated/etcd_rpc.js';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { channelTo, unary } from '../../support/unary.js';
import { Load } from './load.js';
import { HAPROXY, keyPairFiles, NGINX, type ProxyKind, resourceFiles } from './proxies.js';
import { connectTls, issueKeyPair, servedSerial } from './tls.js';

interface FileStatus {
  readonly dest: string;
  readonly state: string;
  readonly failures: number;
}

/**
 * Starts a proxy with one TLS site, and a daemon that manages its main file, its certificate and its key as separate
 * resources without a `[[group]]`. Each directory below /sites adds a site with a certificate of its own.
 */
async function startSite(proxy: ProxyKind, certificateService = proxy.service) {
  const directory = scratch();
  const port = await claimPort();
  const first = await issueKeyPair();
  const site = (text: string) => proxy.tlsSite(port, `${directory}/site.crt`, text);
  const moreSites = `{{range lsdir "/sites"}}${proxy.tlsSite('{{.}}', `${directory}/{{.}}.crt`)}{{end}}`;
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
  onTestFinished(async () => void (await master.end('SIGTERM')));
  await eventually(() => servedSerial(port), { what: () => master.output });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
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
    const { resources } = JSON.parse((await daemon.confetctl('render', 'status', '-w', 'json')).stdout);
    return Object.fromEntries(resources.map((file: FileStatus) => [basename(file.dest), file]));
  };
  const until = (attempt: () => Promise<void>) =>
    eventually(attempt, { timeoutMs: 15_000, what: () => daemon.process.output.slice(-5_000) });
  const untilState = (name: string, state: string) =>
    until(async () => expect((await files())[name]).toMatchObject({ state }));
  const untilUpToDate = () =>
    until(async () => expect(await daemon.confetctl('render', 'wait')).toMatchObject({ code: 0 }));
  const untilServed = (serial: number, at = port) =>
    until(async () => expect(await servedSerial(at)).toBe(serial));

  await put({ '/web/text': 'hello', '/tls/crt': first.crt, '/tls/key': first.key });
  await untilUpToDate();
  const load = new Load(port, 20, { connect: connectTls });
  onTestFinished(async () => void (await load.stop()));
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

    test('a new site with its certificate and key in one transaction passes at the first try', async () => {
      const { daemon, load, put, files, untilServed } = await startSite(proxy);
      const port = await claimPort();
      const { crt, key, serial } = await issueKeyPair();
      await put({ [`/sites/${port}/crt`]: crt, [`/sites/${port}/key`]: key });
      expect(await daemon.confetctl('render', 'wait')).toMatchObject({ code: 0, stderr: '' });
      await untilServed(serial, port);
      const applied = { state: 'up_to_date', failures: 0 };
      expect(await files()).toMatchObject({
        [proxy.file]: applied,
        [`${port}.crt`]: applied,
        [`${port}.crt.key`]: applied,
      });
      expect((await load.stop()).failures).toEqual([]);
    });

    test('a broken certificate doesn’t delay a change of the main file', async () => {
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

    test('a broken main file doesn’t delay a renewal', async () => {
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
      const { stdout } = await daemon.confetctl('render', 'status');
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
    const { stdout } = await daemon.confetctl('render', 'why', FILES.crt);
    expect(stdout).toContain('certificates without a reload: 1 replaced');
    expect(`${stdout}${daemon.process.output}`).not.toContain(key.split('\n')[1]);
    expect((await load.stop()).failures).toEqual([]);
  },
);
