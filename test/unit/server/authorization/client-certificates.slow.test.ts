import { appendFile, readFile, writeFile } from 'node:fs/promises';
import https from 'node:https';
import { Client, credentials, Metadata, type MethodDefinition } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { assert } from '../../../../src/lib/assert.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { KVService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { loadTls } from '../../../../src/server/listener/tls-files.ts';
import { ANONYMOUS } from '../../../../src/store/auth/types.ts';
import { put, range } from '../../../compat/etcd/rpc.ts';
import { MISNAMED } from '../../../support/fixtures/misnamed-certificate.ts';
import { Certificates, type Pair } from '../certificates.ts';
import { Harness } from '../harness.ts';

let certificates: Certificates;
let ca: Pair;
let web: Pair;
let harness: Harness | undefined;
beforeEach(async () => {
  certificates = await Certificates.create();
  ca = await certificates.authority('ca');
  web = await certificates.issue('web', ca, 'DNS:localhost');
});
afterEach(async () => {
  await harness?.stop();
  await certificates.remove();
});

/** Returns the port of an https:// URL. */
async function start(users: readonly string[] = ['web']): Promise<number> {
  const files = { ...web, trustedCaFile: ca.certFile, clientCertAuth: true };
  const tls = await loadTls(files, '', { clock: new NodeClock(), log: silentLog });
  assert(tls !== undefined, 'there are certificates');
  harness = await Harness.start({ tls: async () => tls });
  for (const user of users) harness.member.authRules.set(user, ['/web/']);
  return (await harness.api.listen('https://127.0.0.1:0', '')).port;
}

const rangeStatus = (port: number, metadata?: Metadata) =>
  callStatus(port, KVService.range, range('/web/a'), metadata);

async function callStatus<Request, Response>(
  port: number,
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Request, Response>,
  request: Request,
  metadata = new Metadata(),
): Promise<string> {
  const [root, key, cert] = await Promise.all(
    [ca.certFile, web.keyFile, web.certFile].map((file) => readFile(file)),
  );
  const name = { 'grpc.ssl_target_name_override': 'localhost' };
  const client = new Client(`127.0.0.1:${port}`, credentials.createSsl(root, key, cert), name);
  const details = await new Promise<string>((resolve) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, metadata, (error) =>
      resolve(error?.details ?? 'ok'),
    );
  });
  client.close();
  return details;
}

test('the common name of a certificate is the name of a user', async () => {
  expect(await rangeStatus(await start())).toBe('ok');
});

test('a certificate whose subject is malformed names no user', async () => {
  await appendFile(ca.certFile, MISNAMED.ca);
  const port = await start();
  await writeFile(web.certFile, MISNAMED.cert);
  await writeFile(web.keyFile, MISNAMED.key);
  expect(await rangeStatus(port)).toBe('etcdserver: user name is empty');
});

test('without users, the certificate is the author of a change', async () => {
  const port = await start([]);
  expect(await callStatus(port, KVService.put, put('a'))).toBe('ok');
  expect(harness?.member.principal).toEqual({ ...ANONYMOUS, certificate: 'web' });
  await harness?.call(KVService.put, put('a'));
  expect(harness?.member.principal).toBe(ANONYMOUS);
});

test('a token takes precedence over a certificate', async () => {
  const metadata = new Metadata();
  metadata.set('token', 'nonsense');
  expect(await rangeStatus(await start(), metadata)).toBe('etcdserver: invalid auth token');
});

test('a token that is sent twice counts once', async () => {
  const metadata = new Metadata();
  // As python-etcd3 does over TLS.
  metadata.add('token', 'web');
  metadata.add('token', 'web');
  expect(await rangeStatus(await start(), metadata)).toBe('ok');
});

test('the certificate of a proxy does not name the user of its clients', async () => {
  const metadata = new Metadata();
  metadata.set('via', '2.0 proxy');
  expect(await rangeStatus(await start(), metadata)).toBe('etcdserver: user name is empty');
});

async function post(port: number, path: string, body: string): Promise<number | undefined> {
  const [root, key, cert] = await Promise.all(
    [ca.certFile, web.keyFile, web.certFile].map((file) => readFile(file)),
  );
  const options = {
    host: '127.0.0.1',
    servername: 'localhost',
    port,
    ca: root,
    key,
    cert,
    path,
    method: 'POST',
  };
  return await new Promise((resolve, reject) => {
    const request = https.request(options, (response) => resolve(response.statusCode));
    request.on('error', reject);
    request.end(body);
  });
}

test('a certificate names no user for the JSON gateway, but is recorded', async () => {
  const port = await start([]);
  expect(await post(port, '/v3/kv/put', '{"key":"YQ=="}')).toBe(200);
  expect(harness?.member.principal).toEqual({ ...ANONYMOUS, certificate: 'web' });
  harness?.member.authRules.set('web', ['/web/']);
  expect(await post(port, '/v3/kv/range', '{"key":"L3dlYi9h"}')).toBe(400);
});
