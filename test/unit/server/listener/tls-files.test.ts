import { X509Certificate } from 'node:crypto';
import { readFile, truncate, writeFile } from 'node:fs/promises';
import tls from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type Log, silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { type ListenerTls, renewableTls } from '../../../../src/server/listener/tls-files.ts';
import { PeerApi } from '../../../../src/server/peer-api.ts';
import { GrpcNetwork } from '../../../../src/server/peers/grpc-network.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { KEY_MISMATCH, TLS_FILES_KEPT } from '../../../support/messages.ts';
import { Certificates, type Pair } from '../certificates.ts';

const clock = new NodeClock();
let files: Certificates;
let authority: Pair;
let pair: Pair;
let lines: string[];
const log: Log = {
  debug() {},
  info: (_fields, line) => void lines.push(line),
  warn: (_fields, line) => void lines.push(line),
  error() {},
};

beforeAll(async () => {
  files = await Certificates.create();
  authority = await files.authority('authority');
});
afterAll(() => files.remove());
beforeEach(async () => {
  lines = [];
  pair = await renew();
});

/** New files under the same names. */
function renew(): Promise<Pair> {
  return files.issue('member', authority, 'IP:127.0.0.1');
}

async function open(
  ownClock = new ManualClock(),
  stop = new AbortController(),
): Promise<() => Promise<ListenerTls>> {
  const found = await renewableTls(
    { ...pair, trustedCaFile: authority.certFile, clientCertAuth: true },
    'peer-',
    { clock: ownClock, log, stopped: stop.signal },
  );
  if (found === undefined) throw new Error('no TLS');
  return found;
}

async function serial(certFile = pair.certFile): Promise<string> {
  return new X509Certificate(await readFile(certFile)).serialNumber;
}

describe('renewed TLS files', () => {
  test('are used in the next handshake, by servers and by clients', async () => {
    const latest = await open();
    const service = new GrpcNetwork({ clock, log }).service;
    const versions = { server: '3.4.23', cluster: '3.4.0' };
    const api = new PeerApi({ service, clock, log: silentLog, versions, tls: latest });
    const { port } = await api.listen('https://127.0.0.1:0', '');
    const served = async (): Promise<string> => {
      const { ca, cert, key } = await latest();
      const socket = tls.connect({ host: '127.0.0.1', port, ...(ca === undefined ? {} : { ca }), cert, key });
      await new Promise((resolve, reject) => socket.once('secureConnect', resolve).once('error', reject));
      const { serialNumber } = socket.getPeerCertificate();
      socket.destroy();
      return serialNumber;
    };
    const before = await serial();
    expect(await served()).toBe(before);
    await renew();
    const after = await serial();
    expect(after).not.toBe(before);
    expect(await served()).toBe(after);
    expect(new X509Certificate((await latest()).cert).serialNumber).toBe(after);
    await api.close();
  });

  test("that can't be used yet leave the previous ones in use, with one warning", async () => {
    const latest = await open();
    const before = await latest();
    const whole = await readFile(pair.certFile);
    await truncate(pair.certFile, whole.length - 40);
    expect(await latest()).toBe(before);
    expect(await latest()).toBe(before);
    expect(lines).toEqual([
      `--peer-cert-file ${pair.certFile} is truncated: its last certificate has no end; ${TLS_FILES_KEPT}`,
    ]);
    // The certificate has been replaced, but its key hasn't yet.
    const key = await readFile(pair.keyFile);
    await renew();
    const newKey = await readFile(pair.keyFile);
    await writeFile(pair.keyFile, key);
    expect(await latest()).toBe(before);
    expect(lines[1]).toMatch(new RegExp(`${KEY_MISMATCH} .*; ${TLS_FILES_KEPT}$`));
    await writeFile(pair.keyFile, newKey);
    expect(new X509Certificate((await latest()).cert).serialNumber).toBe(await serial());
    expect(lines[2]).toBe('reloaded the TLS files after a change');
  });

  test('are read once for any number of handshakes', async () => {
    const latest = await open();
    await renew();
    const found = await Promise.all(Array.from({ length: 50 }, () => latest()));
    expect(new Set(found).size).toBe(1);
    expect(lines).toHaveLength(1);
  });

  test('are warned about once a day in their last month, without any connection', async () => {
    const [time, stop] = [new ManualClock(), new AbortController()];
    // The certificates are valid until 2049-12-31.
    time.wallOffsetMs = Date.UTC(2049, 11, 20) - time.wallMs();
    await open(time, stop);
    expect(lines).toEqual([
      `--peer-cert-file ${pair.certFile} expires in 11 days: replace it; no restart is needed`,
      `--peer-trusted-ca-file ${authority.certFile} expires in 11 days: replace it; no restart is needed`,
    ]);
    for (let hour = 0; hour < 47; hour++) {
      time.advance(3_600_000);
      await time.yield();
    }
    expect(lines).toHaveLength(4);
    // The wall clock is stepped.
    time.wallOffsetMs += 11 * 24 * 3_600_000;
    time.advance(60_000);
    await expect.poll(() => lines[4]).toMatch(/^--peer-cert-file .* has expired/);
    stop.abort();
    expect(time.timers).toBe(0);
  });
});
