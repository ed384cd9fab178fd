import { readFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Server } from 'node:net';
import tls from 'node:tls';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { diagnoseTlsFailure } from '../../../src/client/tls-diagnosis.ts';
import type { TlsOptions } from '../../../src/client/tls-options.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NEEDS_CLIENT_CERTIFICATE, NO_TLS, UNTRUSTED_CERTIFICATE } from '../../support/messages.ts';
import { Certificates, type Pair } from '../server/certificates.ts';

const names = { cert: '--cert c.crt', ca: '--cacert ca.crt' };
let files: Certificates;
let ca: Pair;
let good: Pair;
let server: Server | undefined;

beforeAll(async () => {
  files = await Certificates.create();
  ca = await files.authority('ca');
  good = await files.issue('good', ca, 'IP:127.0.0.1');
});
afterEach(() => server?.close());
afterAll(() => files.remove());

async function diagnose(serving: Pair | undefined, own?: Pair, more: Partial<TlsOptions> = {}) {
  const context = serving && {
    cert: await readFile(serving.certFile),
    key: await readFile(serving.keyFile),
    ca: await readFile(ca.certFile),
    ALPNProtocols: ['h2'],
    requestCert: true,
  };
  server =
    context === undefined
      ? createServer((socket) => socket.on('error', () => {}).end('HTTP/1.1 400 Bad Request\r\n\r\n'))
      : tls.createServer(context, (socket) => socket.on('error', () => {}));
  const listening = server;
  await new Promise<void>((resolve) => listening.listen(0, '127.0.0.1', resolve));
  const { port } = listening.address() as AddressInfo;
  const pair = own && { cert: await readFile(own.certFile), key: await readFile(own.keyFile) };
  const options = { ca: await readFile(ca.certFile), names, ...pair, ...more };
  return await diagnoseTlsFailure({ host: '127.0.0.1', port }, options, new NodeClock());
}

test('explains an untrusted, mismatched or expired server certificate', async () => {
  const other = await files.authority('other');
  expect(await diagnose(await files.issue('a', other, 'IP:127.0.0.1'))).toBe(
    `the server's certificate is ${UNTRUSTED_CERTIFICATE}, but by CN=other: --cacert ca.crt must contain its certificate`,
  );
  expect(await diagnose(await files.issue('b', ca, 'DNS:db.example'))).toContain(
    "the server's certificate is for DNS:db.example, not for 127.0.0.1",
  );
  expect(await diagnose(await files.issue('c', ca, 'IP:127.0.0.1', true))).toMatch(
    /has expired \(valid until Jan/,
  );
});

test('explains a missing, expired or untrusted client certificate', async () => {
  expect(await diagnose(good)).toBe(`the server ${NEEDS_CLIENT_CERTIFICATE}: set --cert c.crt and its key`);
  expect(await diagnose(good, await files.issue('d', ca, 'DNS:d', true))).toMatch(
    /^--cert c.crt has expired/,
  );
  const foreign = await files.issue('e', await files.authority('third'), 'DNS:e');
  expect(await diagnose(good, foreign)).toMatch(/^the server rejects --cert c.crt: .* CN=third/);
});

test('detects a server without TLS, and reports nothing for a valid handshake', async () => {
  expect(await diagnose(undefined)).toContain(`the server ${NO_TLS}`);
  expect(await diagnose(good, good)).toBeUndefined();
});
