import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { claimPort } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { Example } from './example.ts';
import { followReadme } from './nginx-example.ts';

const RECORDS = [
  'host-record=a.test,10.0.0.1,fd00::1',
  'host-record=six.test,fd00::6',
  'cname=alias.test,a.test',
  'txt-record=text.test,text',
  'srv-host=_mixed.test,alias.test,81,5',
  'srv-host=_mixed.test,six.test,82,5',
  'srv-host=_mixed.test,a.test,83,10',
  'srv-host=_partial.test,a.test,80',
  'srv-host=_partial.test,missing.test,80',
  'srv-host=_none.test',
  ...Array.from({ length: 200 }, (_, index) => `host-record=many.test,10.0.1.${index}`),
];

describe.skipIf(!peers('dig', 'dnsmasq', 'jq', 'nginx'))('the DNS example', () => {
  let port: number;
  let dnsmasq: Child;
  beforeAll(async () => {
    port = await claimPort();
    const settings = ['no-daemon', 'conf-file=/dev/null', 'no-resolv', 'bind-interfaces', 'local=/test/'];
    const args = [...settings, 'listen-address=127.0.0.1', `port=${port}`, ...RECORDS].map(
      (text) => `--${text}`,
    );
    dnsmasq = new Child(peer('dnsmasq') ?? '', args);
    await dnsmasq.printed('started');
  });
  afterAll(() => dnsmasq.end('SIGKILL'));

  const list = (name: string, at = port) =>
    run('examples/dns/dns-servers', [name, '@127.0.0.1', '-p', `${at}`]);

  test('works as its README says', async () => {
    await followReadme(await Example.copy('dns', [8001, 8053, 8080]));
  });

  test('lists the targets of the first priority, also behind a CNAME or with only IPv6', async () => {
    expect(JSON.parse((await list('_mixed.test')).stdout)).toEqual({
      '/services/web/10.0.0.1_81': '10.0.0.1:81',
      '/services/web/_fd00__6__82': '[fd00::6]:82',
    });
  });

  test('lists more addresses than fit into a datagram', async () => {
    expect(Object.keys(JSON.parse((await list('many.test:80')).stdout))).toHaveLength(200);
  });

  test.each([
    ['_missing.test', 'NXDOMAIN'],
    ['_partial.test', 'A missing.test.: NXDOMAIN'],
    ['other.invalid:80', 'REFUSED'],
    ['text.test:80', 'has no address'],
    ['a.test', 'has no SRV target'],
    ['_none.test', 'has no SRV target'],
  ])('prints no list for %s: %s', async (name, message) => {
    expect(await list(name)).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
  });

  test('asks over TCP, and prints no list after SERVFAIL', async () => {
    const server = createServer((client) =>
      client.once('data', (query: Buffer) => {
        // After the length and the ID come the flags: those of a response with the code 2.
        query.writeUInt16BE(0x8182, 4);
        client.end(query);
      }),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const failed = { code: 1, stdout: '', stderr: expect.stringContaining('SERVFAIL') };
    expect(await list('a.test:80', (server.address() as AddressInfo).port)).toMatchObject(failed);
  });
});
