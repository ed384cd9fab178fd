import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { sourceSpec } from '../../../src/config/source-spec.ts';
import { openCommandSource } from '../../../src/main/commands/source.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { Certificates, type Pair } from '../server/certificates.ts';

type Environment = Readonly<Record<string, string>>;

function specOf(line: string, env: Environment) {
  const config = readConfig(line.split(' '), {});
  if (config === undefined) throw new Error('no configuration');
  return sourceSpec(config.flags, env);
}

let files: Certificates;
let authority: Pair;
let client: Pair;
let server: Server;
let address: string;
let requests: IncomingMessage[] = [];

/** A server for the name `store.test` that requires a client certificate, and fails every request. */
beforeAll(async () => {
  files = await Certificates.create();
  authority = await files.authority('authority');
  client = await files.issue('client', authority, 'DNS:client');
  const own = await files.issue('server', authority, 'DNS:store.test');
  const [cert, key, ca] = await Promise.all(
    [own.certFile, own.keyFile, authority.certFile].map((path) => readFile(path)),
  );
  server = createServer({ cert, key, ca, requestCert: true }, (request, response) => {
    requests.push(request);
    response.writeHead(418).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  server.close();
  await files.remove();
});

/** The error of one read, and the request if one has arrived. */
async function read(backend: 'consul' | 'vault', variables: Environment) {
  const product = backend.toUpperCase();
  const env = {
    ...{
      CONSUL_HTTP_ADDR: address,
      CONSUL_HTTP_SSL: 'true',
      VAULT_ADDR: `https://${address}`,
      VAULT_TOKEN: 'v',
    },
    ...{ [`${product}_CLIENT_CERT`]: client.certFile, [`${product}_CLIENT_KEY`]: client.keyFile },
    ...variables,
  };
  requests = [];
  const source = await openCommandSource(specOf(backend, env), env);
  const error = await source.load(['/app'], new AbortController().signal).catch(String);
  await source.close();
  return { error, request: requests[0] };
}

test("Consul's variables reach the server", async () => {
  const { request } = await read('consul', {
    CONSUL_HTTP_SSL_VERIFY: 'false',
    CONSUL_HTTP_TOKEN: 'c',
    CONSUL_HTTP_AUTH: 'ann:a:b',
    CONSUL_NAMESPACE: 'n',
    CONSUL_PARTITION: 'p',
  });
  expect(request?.url).toBe('/v1/kv/app?recurse=true&ns=n&partition=p');
  expect(request?.headers).toMatchObject({
    'x-consul-token': 'c',
    authorization: `Basic ${btoa('ann:a:b')}`,
  });
});

test("Vault's variables reach the server", async () => {
  const { request } = await read('vault', {
    VAULT_SKIP_VERIFY: '1',
    VAULT_NAMESPACE: 'n',
    VAULT_HEADERS: '{"X-A":"b"}',
  });
  expect(request?.headers).toMatchObject({ 'x-vault-token': 'v', 'x-vault-namespace': 'n', 'x-a': 'b' });
});

test.each([
  ['consul', 'CACERT'],
  ['consul', 'CAPATH'],
  ['vault', 'CACERT'],
  ['vault', 'CAPATH'],
  ['vault', 'CACERT_BYTES'],
] as const)('%s verifies the server with %s and TLS_SERVER_NAME', async (backend, name) => {
  const product = backend.toUpperCase();
  const [pem, directory] = [await readFile(authority.certFile, 'utf8'), scratch()];
  writeFiles(directory, { 'below/ca.pem': pem });
  const ca = {
    [`${product}_${name}`]: { CACERT: authority.certFile, CAPATH: directory, CACERT_BYTES: pem }[name],
  };
  expect((await read(backend, ca)).error).toMatch(
    /certificate is for .*store\.test, not for 127\.0\.0\.1.*certificate$/,
  );
  expect(
    (await read(backend, { ...ca, [`${product}_TLS_SERVER_NAME`]: 'store.test' })).request,
  ).toBeDefined();
});

test('flags take precedence, and an agent needs no token', () => {
  const env = { CONSUL_HTTP_ADDR: 'a:1', CONSUL_HTTP_TOKEN_FILE: 'f', CONSUL_CACERT: 'x' };
  const spec = specOf('consul -n b:1 -auth-token t -client-ca-keys y', env);
  expect(spec).toMatchObject({ nodes: ['b:1'], token: 't', tls: { caFile: 'y' } });
  expect(spec).not.toHaveProperty('tokenFile');
  const vault = {
    VAULT_ADDR: 'http://a',
    VAULT_AGENT_ADDR: 'http://b',
    VAULT_CLIENT_TIMEOUT: '7',
    VAULT_MAX_RETRIES: '0',
  };
  expect(specOf('vault', vault)).toMatchObject({
    nodes: ['http://b'],
    timing: { readTimeoutMs: 7_000, loadAttempts: 1 },
  });
});

test.each([
  ['CONSUL_HTTP_ADDR', 'unix:///run/consul.sock'],
  ['CONSUL_HTTP_SSL', 'maybe'],
  ['CONSUL_CLIENT_KEY', 'key.pem'],
  ['VAULT_HTTP_PROXY', 'http://proxy'],
  ['VAULT_PROXY_ADDR', 'http://proxy'],
  ['VAULT_MFA', 'totp:1'],
  ['VAULT_RATE_LIMIT', '1'],
  ['VAULT_WRAP_TTL', '1m'],
  ['VAULT_SRV_LOOKUP', 'true'],
  ['VAULT_DISABLE_REDIRECTS', 'false'],
  ['VAULT_HEADERS', '{"X-Vault-Token":"t"}'],
  ['VAULT_CLIENT_TIMEOUT', 'soon'],
])('%s=%s is rejected, but only for its own backend', (name, value) => {
  const env = { VAULT_TOKEN: 't', [name]: value };
  const [own, other] = name.startsWith('VAULT') ? ['vault', 'consul'] : ['consul', 'vault'];
  expect(() => specOf(own, env)).toThrow(name);
  expect(specOf(other, env).type).toBe(other);
});
