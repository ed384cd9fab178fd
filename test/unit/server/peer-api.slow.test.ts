import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import { afterAll, afterEach, assert, beforeAll, describe, expect, test } from 'vitest';
import type { Log } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { HandshakeResult, type PeerRequest } from '../../../src/proto/generated/peer.ts';
import { type ListenerTls, loadTls, type TlsFiles } from '../../../src/server/listener/tls-files.ts';
import { PeerApi } from '../../../src/server/peer-api.ts';
import { GrpcNetwork } from '../../../src/server/peers/grpc-network.ts';
import type { PeerTls } from '../../../src/store/transport/calls/dial.ts';
import type { Transport } from '../../../src/store/transport/types.ts';
import { eventually } from '../../support/daemon.ts';
import { KEY_MISMATCH, NEEDS_CLIENT_CERTIFICATE, NO_PRIVATE_KEY, NO_TLS } from '../../support/messages.ts';
import { append, createHello, FakeHost, QUICK } from '../store/transport/harness.ts';
import { Certificates, type Pair } from './certificates.ts';
import { FakeMember } from './fake-member.ts';

const clock = new NodeClock();
const versions = { server: '3.4.23', cluster: '3.4.0' };
const closing: (() => Promise<void>)[] = [];
afterEach(async () => {
  await Promise.all(closing.splice(0).map((close) => close()));
});

class Lines implements Log {
  readonly warnings: string[] = [];
  debug(): void {}
  info(): void {}
  warn(_fields: object, line: string): void {
    this.warnings.push(line);
  }
  error(): void {}
}

interface Member {
  readonly network: GrpcNetwork;
  readonly api: PeerApi;
  readonly url: string;
  readonly host: FakeHost;
  readonly log: Lines;
  connect(): Transport;
}

async function listen(id: bigint, tls?: ListenerTls, dialTls: PeerTls | undefined = tls): Promise<Member> {
  const log = new Lines();
  const network = new GrpcNetwork({
    clock,
    log,
    limits: { ...QUICK, handshakeMs: 3_000, closeAfterMs: 3_000 },
    ...(dialTls === undefined ? {} : { tls: async () => dialTls }),
  });
  const api = new PeerApi({
    service: network.service,
    clock,
    log,
    versions,
    listener: { firstBytesMs: 3_000, graceMs: 200 },
    ...(tls === undefined ? {} : { tls: async () => tls }),
  });
  const scheme = tls === undefined ? 'http' : 'https';
  const { port } = await api.listen(`${scheme}://127.0.0.1:0`, '');
  const url = `${scheme}://127.0.0.1:${port}`;
  const host = new FakeHost(createHello(id, [url]));
  closing.push(() => api.close());
  const connect = (): Transport => {
    const { transport } = network;
    network.connect(host);
    closing.push(() => transport.close());
    return transport;
  };
  return { network, api, url, host, log, connect };
}

const DESCRIBE: PeerRequest = { hello: undefined, to: 0n, kind: { $case: 'describe', value: { about: 0n } } };

describe('the peer port', () => {
  test('serves requests that offer another protocol, and rejects direct connections without a ticket', async () => {
    const { url } = await listen(1n);
    const offerUpgrade = (path: string, upgrade: string): Promise<http.IncomingMessage> =>
      new Promise((resolve, reject) => {
        const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade, 'confetd-ticket': 'guessed' };
        http.get(`${url}${path}`, { headers }, resolve).on('error', reject).on('upgrade', resolve);
      });
    const response = await offerUpgrade('/version', 'h2c');
    expect(response.statusCode).toBe(200);
    expect(await json(response)).toMatchObject({ etcdserver: versions.server });
    const rejected = await offerUpgrade('/', 'confetd-messages');
    expect(rejected.statusCode).toBe(404);
    rejected.resume();
    await once(rejected.socket, 'close');
  });

  test('responds before there is a member, and then as the member', async () => {
    const first = await listen(1n);
    const caller = await listen(2n);
    expect((await fetch(`${first.url}/version`)).status).toBe(200);
    expect((await fetch(`${first.url}/members`)).status).toBe(503);
    await expect(caller.network.call(first.url, DESCRIBE, 2_000)).rejects.toMatchObject({
      code: 'unavailable',
      message: `${first.url}: the member is starting`,
    });
    first.api.attach(new FakeMember());
    first.connect();
    expect((await fetch(`${first.url}/members`)).status).toBe(200);
    await expect(caller.network.call(first.url, DESCRIBE, 2_000)).resolves.toMatchObject({
      handshake: HandshakeResult.ADMITTED,
    });
  });

  test('delivers messages, and disconnects its peers when it closes', async () => {
    const first = await listen(1n);
    const second = await listen(2n);
    const transport = first.connect();
    second.connect();
    transport.setPeers([{ id: 2n, peerUrls: [second.url] }]);
    await eventually(() => assert(transport.activeSince(2n) !== undefined));
    transport.send([append(1n, 2n, 1, 10)]);
    await second.host.until(() => second.host.received.length === 1);
    await second.api.close();
    await eventually(() => assert(transport.activeSince(2n) === undefined));
  });
});

describe('TLS', () => {
  let files: Certificates;
  let authority: Pair;
  let good: Pair;
  beforeAll(async () => {
    files = await Certificates.create();
    authority = await files.authority('authority');
    good = await files.issue('good', authority, 'IP:127.0.0.1');
  });
  afterAll(() => files.remove());

  async function load(pair: Pair, ca: Pair | undefined, clientCertAuth = false, log: Log = new Lines()) {
    const tls = await loadTls({ ...pair, trustedCaFile: ca?.certFile ?? '', clientCertAuth }, 'peer-', {
      clock,
      log,
    });
    if (tls === undefined) throw new Error('no TLS');
    return tls;
  }

  test('carries messages, calls and HTTP/1 between members with mutual TLS', async () => {
    const tls = await load(good, authority, true);
    const first = await listen(1n, tls);
    const second = await listen(2n, tls);
    const transport = first.connect();
    second.connect();
    transport.setPeers([{ id: 2n, peerUrls: [second.url] }]);
    transport.send([append(1n, 2n, 1, 10)]);
    await second.host.until(() => second.host.received.length === 1);
    transport.send([append(1n, 2n, 2, 3_000_000)]);
    await second.host.until(() => second.host.received.length === 2);
    await expect(first.network.call(second.url, DESCRIBE, 2_000)).resolves.toMatchObject({
      handshake: HandshakeResult.ADMITTED,
    });
    const body = await new Promise<string>((resolve, reject) => {
      const { ca, cert, key } = tls;
      https
        .get(
          `${second.url}/version`,
          { ...(ca === undefined ? {} : { ca }), cert, key, agent: false },
          (response) => {
            response.setEncoding('utf8').on('data', resolve);
          },
        )
        .on('error', reject);
    });
    expect(body).toBe('{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}');
  });

  test.each<[string, string, (names: Certificates) => Promise<[ListenerTls, PeerTls]>, RegExp, RegExp]>([
    [
      'a server of another CA',
      'the caller',
      async (certificates) => {
        const other = await certificates.authority('other-a');
        return [
          await load(await certificates.issue('server-a', other, 'IP:127.0.0.1'), undefined),
          await load(good, authority),
        ];
      },
      /the member's certificate is not signed by a CA in --peer-trusted-ca-file/,
      /it may not trust this server's certificate/,
    ],
    [
      'a server whose certificate has expired',
      'the caller',
      async (certificates) => [
        await load(await certificates.issue('server-b', authority, 'IP:127.0.0.1', true), undefined),
        await load(good, authority),
      ],
      /the member's certificate has expired/,
      /it may not trust this server's certificate/,
    ],
    [
      'a server with a certificate for another name',
      'the caller',
      async (certificates) => [
        await load(await certificates.issue('server-c', authority, 'IP:10.0.0.1'), undefined),
        await load(good, authority),
      ],
      /doesn't match the host of its URL/,
      /it may not trust this server's certificate, or reject its names/,
    ],
    [
      'a caller without a certificate',
      'the server',
      async () => {
        const { ca } = await load(good, authority);
        return [await load(good, authority, true), ca === undefined ? {} : { ca }];
      },
      new RegExp(NEEDS_CLIENT_CERTIFICATE),
      /sent no certificate/,
    ],
    [
      'a caller of another CA',
      'the server',
      async (certificates) => {
        const other = await certificates.authority('other-d');
        const pair = await load(await certificates.issue('caller-d', other, 'IP:127.0.0.1'), undefined);
        const { ca } = await load(good, authority);
        return [await load(good, authority, true), ca === undefined ? pair : { ...pair, ca }];
      },
      /closed the connection|connection was closed|rejected our certificate/,
      /the client's certificate is not signed by a CA in the trusted CA file/,
    ],
    [
      'a caller whose certificate has expired',
      'the server',
      async (certificates) => {
        const pair = await load(
          await certificates.issue('caller-e', authority, 'IP:127.0.0.1', true),
          authority,
        );
        return [await load(good, authority, true), pair];
      },
      /closed the connection|connection was closed|rejected our certificate/,
      /the client's certificate has expired/,
    ],
  ])('rejects %s, and %s logs why', async (_who, _where, make, calling, serving) => {
    const [serverTls, clientTls] = await make(files);
    const server = await listen(2n, serverTls);
    server.connect();
    const caller = await listen(1n, undefined, clientTls);
    await expect(caller.network.call(server.url, DESCRIBE, 1_000)).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(calling) as string,
    });
    await eventually(() => assert(server.log.warnings.length > 0));
    expect(server.log.warnings[0]).toMatch(serving);
    const transport = caller.connect();
    transport.setPeers([{ id: 2n, peerUrls: [server.url] }]);
    await eventually(() => assert(caller.log.warnings.length > 0 || server.log.warnings.length > 0));
    expect(transport.activeSince(2n)).toBeUndefined();
    expect(server.host.received).toEqual([]);
  });

  test('explains a mismatch between http:// and https:// on both sides', async () => {
    const secure = await listen(1n, await load(good, authority));
    const plain = await listen(2n, undefined, await load(good, authority));
    await expect(
      plain.network.call(secure.url.replace('https', 'http'), DESCRIBE, 1_000),
    ).rejects.toMatchObject({
      code: 'unavailable',
    });
    await eventually(() => assert(secure.log.warnings.length > 0));
    expect(secure.log.warnings[0]).toMatch(NO_TLS);
    await expect(
      plain.network.call(plain.url.replace('http', 'https'), DESCRIBE, 1_000),
    ).rejects.toMatchObject({
      message: expect.stringMatching(NO_TLS) as string,
    });
  });

  test.each<[string, () => Promise<TlsFiles>, RegExp]>([
    [
      'a missing certificate',
      async () => ({ certFile: '/nowhere.crt', keyFile: good.keyFile }),
      /^--peer-cert-file \/nowhere\.crt: no such file$/,
    ],
    [
      'a missing key',
      async () => ({ certFile: good.certFile, keyFile: '/nowhere.key' }),
      /^--peer-key-file \/nowhere\.key: no such file$/,
    ],
    [
      'a missing CA',
      async () => ({ ...good, trustedCaFile: '/nowhere.ca' }),
      /^--peer-trusted-ca-file \/nowhere\.ca: no such file$/,
    ],
    [
      'no key',
      async () => ({ certFile: good.certFile, keyFile: '' }),
      /^--peer-cert-file needs --peer-key-file/,
    ],
    [
      'no certificate',
      async () => ({ certFile: '', keyFile: good.keyFile }),
      /^--peer-key-file needs --peer-cert-file/,
    ],
    [
      'a CA alone',
      async () => ({ certFile: '', keyFile: '', trustedCaFile: authority.certFile }),
      /^--peer-trusted-ca-file needs --peer-cert-file/,
    ],
    [
      'client certificates and no CA',
      async () => ({ ...good, clientCertAuth: true }),
      /^--peer-client-cert-auth needs --peer-trusted-ca-file/,
    ],
    [
      'the key of another certificate',
      async () => ({ certFile: good.certFile, keyFile: authority.keyFile }),
      new RegExp(String.raw`^--peer-key-file .*authority\.key ${KEY_MISMATCH} --peer-cert-file .*good\.crt$`),
    ],
    [
      'a file without a certificate',
      async () => {
        await writeFile(files.path('garbage.crt'), 'garbage');
        return { certFile: files.path('garbage.crt'), keyFile: good.keyFile };
      },
      /^--peer-cert-file .*garbage\.crt contains no certificate/,
    ],
    [
      'a file without a key',
      async () => ({ certFile: good.certFile, keyFile: good.certFile }),
      new RegExp(String.raw`^--peer-key-file .*good\.crt ${NO_PRIVATE_KEY}`),
    ],
  ])('is rejected with %s, naming flag and file', async (_what, make, message) => {
    await expect(loadTls(await make(), 'peer-', { clock, log: new Lines() })).rejects.toMatchObject({
      code: 'usage',
      message: expect.stringMatching(message) as string,
    });
  });

  test('warns about an expired certificate, and is disabled without flags', async () => {
    const log = new Lines();
    await load(await files.issue('old', authority, 'IP:127.0.0.1', true), authority, false, log);
    expect(log.warnings).toEqual([
      expect.stringMatching(/^--peer-cert-file .*old\.crt has expired/) as string,
    ]);
    expect(await loadTls({ certFile: '', keyFile: '' }, '', { clock, log })).toBeUndefined();
  });
});
