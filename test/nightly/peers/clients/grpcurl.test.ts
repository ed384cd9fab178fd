import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { STORES, Store } from '../../../compat/clients/store.ts';
import { Child, run } from '../../../support/child.ts';
import { installedClient } from '../../../support/peers.ts';

const directory = installedClient('grpcurl');
const program = join(directory ?? '', 'grpcurl');

const PROTO_FILES = [
  '-import-path',
  join(import.meta.dirname, '../../../../src/proto'),
  '-proto',
  'etcd_rpc.proto',
];

describe.skipIf(directory === undefined).each(STORES)(
  'grpcurl with $kind over $scheme',
  ({ kind, scheme }) => {
    let store: Store;
    beforeAll(async () => {
      store = await Store.start(kind, scheme);
    });
    afterAll(() => store?.stop());

    const args = (method: string, request: object): string[] => [
      // etcd has no reflection.
      ...(kind === 'etcd' ? PROTO_FILES : []),
      ...(scheme === 'http' ? ['-plaintext'] : store.tlsFlags),
      ...['-d', JSON.stringify(request), new URL(store.url).host, `etcdserverpb.${method}`],
    ];

    async function call(method: string, request: object): Promise<unknown> {
      const { code, stdout, stderr } = await run(program, args(method, request));
      expect(code, stderr).toBe(0);
      return JSON.parse(stdout);
    }

    test('writes and reads a key', async () => {
      const pair = { key: btoa('a'), value: btoa('1') };
      await call('KV/Put', pair);
      expect(await call('KV/Range', { key: pair.key })).toMatchObject({ kvs: [pair], count: '1' });
    });

    test('shows the code and the message of an error', async () => {
      const { stderr } = await run(program, args('KV/Range', { key: btoa('a'), revision: 1_000 }));
      expect(stderr).toContain('Code: OutOfRange');
      expect(stderr).toContain('Message: etcdserver: mvcc: required revision is a future revision');
    });

    test('gets the answer to a keep-alive, and then the stream ends', async () => {
      await call('Lease/LeaseGrant', { ID: 7, TTL: 60 });
      expect(await call('Lease/LeaseKeepAlive', { ID: 7 })).toMatchObject({ ID: '7', TTL: '60' });
    });

    test('receives events after it has half-closed the stream of a watch', async () => {
      const watch = new Child(program, args('Watch/Watch', { create_request: { key: btoa('watched') } }));
      await watch.printed('"created": true');
      for (const value of ['first', 'second']) {
        await store.etcdctl('put', 'watched', value);
        await watch.printed(`"value": "${btoa(value)}"`);
      }
      expect(await watch.end('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' });
    });
  },
);
