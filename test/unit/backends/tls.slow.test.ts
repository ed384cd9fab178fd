import { X509Certificate } from 'node:crypto';
import { readFile, truncate, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import tls from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openSource, type SourceSpec } from '../../../src/backends/registry.ts';
import { openTls } from '../../../src/backends/tls.ts';
import { KEY_MISMATCH } from '../../support/messages.ts';
import { Certificates, type Pair } from '../server/certificates.ts';
import { deps } from './deps.ts';

let files: Certificates;
let authority: Pair;
let server: tls.Server;
/** Serial numbers of the certificates that clients presented. */
let presented: string[] = [];

beforeAll(async () => {
  files = await Certificates.create();
  authority = await files.authority('authority');
  const { certFile, keyFile } = await files.issue('server', authority, 'IP:127.0.0.1');
  const options = {
    cert: await readFile(certFile),
    key: await readFile(keyFile),
    ca: await readFile(authority.certFile),
    requestCert: true,
    ALPNProtocols: ['h2', 'http/1.1'],
  };
  server = tls.createServer(options, (socket) => {
    presented.push(socket.getPeerCertificate().serialNumber);
    socket.on('error', () => undefined);
    socket.destroy();
  });
  server.on('tlsClientError', () => undefined);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterAll(async () => {
  server.close();
  await files.remove();
});

const relisting = { intervalMs: 60_000, watch: false };

test.each(['etcdv3', 'consul', 'redis', 'vault'] as const)(
  '%s presents a renewed client certificate at the next connection',
  async (type) => {
    const pair = await files.issue(type, authority, 'DNS:client');
    const serial = async () => new X509Certificate(await readFile(pair.certFile)).serialNumber;
    const node = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const common = {
      ...relisting,
      tls: { ...pair, caFile: authority.certFile },
      timing: { dialTimeoutMs: 2_000, readTimeoutMs: 2_000 },
    };
    const specs: Record<typeof type, SourceSpec> = {
      etcdv3: { ...common, type: 'etcdv3', endpoints: [`https://${node}`] },
      consul: { ...common, type: 'consul', nodes: [node], scheme: 'https', token: '' },
      redis: { ...common, type: 'redis', nodes: [node], username: '', password: '', separator: '/' },
      vault: { ...common, type: 'vault', nodes: [`https://${node}`], login: { type: 'token', token: 't' } },
    };
    const source = await openSource(specs[type], deps);
    for (const _time of [1, 2]) {
      presented = [];
      await expect(source.load(['/secret/a'], AbortSignal.timeout(10_000))).rejects.toThrow();
      // There may be others, because the etcd client keeps reconnecting for a while.
      expect(presented).toContain(await serial());
      await files.issue(type, authority, 'DNS:client');
    }
    await source.close();
  },
);

test("files that can't be used are reported with their flag and path", async () => {
  const { certFile, keyFile } = await files.issue('client', authority, 'DNS:client');
  const none = files.path('none.pem');
  await expect(openTls({ caFile: none }, deps)).rejects.toMatchObject({
    code: 'usage',
    message: expect.stringContaining(`--client-ca-keys ${none} can't be read`),
  });
  const text = files.path('text.pem');
  await writeFile(text, 'hello\n');
  await expect(openTls({ caFile: text }, deps)).rejects.toThrow(
    `--client-ca-keys ${text} contains no certificate`,
  );
  await expect(openTls({ certFile, keyFile: authority.keyFile }, deps)).rejects.toThrow(
    `--client-key ${authority.keyFile} ${KEY_MISMATCH} --client-cert ${certFile}`,
  );
  await truncate(certFile, 400);
  await expect(openTls({ certFile, keyFile }, deps)).rejects.toThrow(
    `--client-cert ${certFile} is truncated`,
  );
});
