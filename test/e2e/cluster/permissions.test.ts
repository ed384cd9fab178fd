import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { LockService } from '../../../src/proto/generated/etcd_lock.ts';
import { KVService, LeaseService, TxnRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { prepare } from '../../compat/etcd/permission-calls.ts';
import { bytes, put, Rpc, range } from '../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { eventually, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';

const DENIED = { code: 7, details: 'etcdserver: permission denied' };

describe.skipIf(CLUSTER_KIND === 'etcd')(
  'a cluster with authentication',
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    afterEach(() => cluster?.close());

    test('a user can access only permitted keys, through every API and member', async () => {
      cluster = await Cluster.start();
      const [first] = cluster.members;
      const tokens = await prepare(first?.endpoint ?? '');
      const { root, web } = tokens;
      const token = String(web.get('token')[0]);
      const home = new Rpc(first?.endpoint ?? '');
      await home.outcome(LeaseService.leaseGrant, { ID: 9n, TTL: 1_000 }, root);
      expect(await home.outcome(KVService.put, put('/db', 'secret', { lease: 9n }), root)).toHaveProperty(
        'response',
      );
      for (const { endpoint, name } of cluster.members) {
        const rpc = new Rpc(endpoint);
        // gRPC. Permissions apply at once on every member, although the users were created through the first.
        expect(await rpc.outcome(KVService.put, put('/web/a', name), web)).toHaveProperty('response');
        expect(await rpc.outcome(KVService.range, range('/web/a'), web)).toHaveProperty('response');
        expect(await rpc.outcome(KVService.range, range('/db'), web)).toEqual(DENIED);
        expect(await rpc.outcome(KVService.put, put('/db', 'x'), web)).toEqual(DENIED);
        const write = { request: { $case: 'requestPut' as const, value: put('/db', 'x') } };
        expect(await rpc.outcome(KVService.txn, TxnRequest.fromPartial({ failure: [write] }), web)).toEqual(
          DENIED,
        );
        expect(await rpc.outcome(LeaseService.leaseRevoke, { ID: 9n }, web)).toEqual(DENIED);
        const lock = { name: bytes('/db'), lease: 0n };
        // As in etcd, the lock service returns a different code.
        expect(await rpc.outcome(LockService.lock, lock, web)).toMatchObject({ details: DENIED.details });
        const watchStream = rpc.watchStream(web);
        expect(await watchStream.created({ key: bytes('/web/a'), rangeEnd: bytes('\0') })).toMatchObject({
          canceled: true,
        });
        rpc.close();

        // The JSON gateway.
        const json = async (path: string, body: object, authorization = token): Promise<number> => {
          const init = { method: 'POST', body: JSON.stringify(body), headers: { authorization } };
          return (await fetch(`http://${endpoint}/v3/${path}`, init)).status;
        };
        const key = (text: string) => Buffer.from(text).toString('base64');
        expect(await json('kv/range', { key: key('/web/a') })).toBe(200);
        expect(await json('kv/range', { key: key('/db') })).toBe(403);
        expect(await json('kv/put', { key: key('/db') })).toBe(403);
        expect(await json('kv/range', { key: key('/web/a') }, 'nonsense')).toBe(401);

        // The v2 API, with a password.
        const v2 = async (path: string, method = 'GET', login = 'web:web'): Promise<number> => {
          const headers: Record<string, string> =
            login === '' ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
          const response = await fetch(`http://${endpoint}/v2/keys${path}`, { method, headers });
          await response.body?.cancel();
          return response.status;
        };
        expect(await v2('/web/a')).toBe(200);
        expect(await v2('/web/b?value=1', 'PUT')).toBeLessThan(300);
        for (const path of ['/db', '/?recursive=true', '/db?wait=true', '/?wait=true&recursive=true'])
          expect(await v2(path), path).toBe(401);
        expect(await v2('/db?value=x', 'PUT')).toBe(401);
        expect(await v2('/db', 'DELETE')).toBe(401);
        expect(await v2('/web/a', 'GET', '')).toBe(401);
        expect(await v2('/web/a', 'GET', 'web:wrong')).toBe(401);
      }
      const outcome = await home.outcome(KVService.range, range('/db'), root);
      expect(outcome).toMatchObject({ response: { kvs: [{ value: bytes('secret') }] } });
      home.close();
    });

    test('after it is enabled, members keep rendering, and other hosts keep their files and log what they need', async () => {
      const directories = new Map(['m1', 'other'].map((name) => [name, scratch()]));
      const files = new Map<string, string>();
      for (const [name, directory] of directories) {
        files.set(name, join(directory, 'file'));
        writeFiles(directory, {
          'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/file"\nkeys = ["/web"]\n`,
          'templates/a.tmpl': '{{getv "/web/a" "none"}}\n',
        });
      }
      const confdir = (name: string) => ['--confdir', directories.get(name) ?? ''];
      cluster = await Cluster.start({ size: 1, renders: true, args: confdir });
      const [member] = cluster.members;
      const endpoint = member?.endpoint ?? '';
      const other = (...args: string[]) =>
        spawnConfetd(['--backend', 'etcdv3', '--node', `http://${endpoint}`, ...confdir('other'), ...args], {
          cwd: directories.get('other') ?? '',
        });
      const daemon = other();
      const expectRendered = (name: string, value: string) =>
        waitForFile(files.get(name) ?? '', (text) => text === `${value}\n`, {
          timeoutMs: 20_000,
          what: () => daemon.output,
        });
      await expectRendered('other', 'none');

      const { root } = await prepare(endpoint);
      await eventually(() => expect(daemon.output).toContain('set --username and --password'));
      const rpc = new Rpc(endpoint);
      await rpc.outcome(KVService.put, put('/web/a', '1'), root);
      await expectRendered('m1', '1');
      await expectRendered('other', 'none');
      await daemon.end('SIGTERM');

      // `reader` may read /web/, but not the key /web.
      const reader = other('--username', 'reader', '--password', 'reader');
      await eventually(() =>
        expect(reader.output).toContain('role grant-permission ROLE read "/web" "/web0"'),
      );
      await reader.end('SIGTERM');
      const allowed = other('--username', 'root', '--password', 'root');
      await expectRendered('other', '1');
      await allowed.end('SIGTERM');
      rpc.close();
    });
  },
);
