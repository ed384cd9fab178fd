import { execFileSync } from 'node:child_process';
import { cp, rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { PutRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { type RealEtcd, startEtcdProgram } from '../../support/etcd.ts';
import { etcdWithV2, peer } from '../../support/peers.ts';
import { claimPort } from '../../support/ports.ts';
import { Recorder } from '../../unit/backends/recorder.ts';
import { etcdV3Source } from './relayed-source.ts';

const deps = { clock: new NodeClock(), random: new NodeRandom() };
const programs = [...new Set([peer('etcd'), etcdWithV2()])].filter((path) => path !== undefined);
const FAST_START = ['--heartbeat-interval', '10', '--election-timeout', '100', '--bcrypt-cost', '4'];

describe.skipIf(peer('etcdctl') === undefined).each(programs)(
  'etcdv3 source with users, against %s',
  (program) => {
    let etcd: RealEtcd;
    let root: Client;
    const login = (username: string, endpoint = etcd.endpoint) => ({
      ...deps,
      endpoints: [endpoint],
      credentials: { username, password: 'pw' },
    });

    beforeAll(async () => {
      etcd = await startEtcdProgram(program, ...FAST_START);
      for (const command of [
        'user add root:pw',
        'user grant-role root root',
        'role add narrow',
        ...['/a', '/z', 'z'].map((prefix) => `role grant-permission narrow read --prefix ${prefix}`),
        'user add narrow:pw',
        'user grant-role narrow narrow',
        'auth enable',
      ])
        execFileSync(peer('etcdctl') ?? '', ['--endpoints', etcd.endpoint, ...command.split(' ')], {
          stdio: 'pipe',
        });
      root = new Client(login('root'));
    });

    afterAll(async () => {
      root?.close();
      await etcd?.stop();
    });

    /** Puts the keys in one transaction. */
    async function put(keys: readonly string[], value = 'v', client = root): Promise<void> {
      const requests = keys.map((key) =>
        PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }),
      );
      await client.txn({
        success: requests.map((put) => ({ request: { $case: 'requestPut', value: put } })),
      });
    }

    async function subscribe(username: string, subtrees: readonly string[]): Promise<Recorder> {
      const source = etcdV3Source(login(username));
      onTestFinished(() => source.close());
      const recorder = new Recorder();
      source.subscribe(subtrees, recorder);
      await recorder.until(() => recorder.connections.length + recorder.disconnections.length > 0);
      return recorder;
    }

    test('follows subtrees without access to the keys between them, and never splits a transaction', async () => {
      const recorder = await subscribe('narrow', ['/a', '/z']);
      expect(recorder.disconnections).toEqual([]);
      const keys = ['/a/n', '/z/n', 'z/n'];
      await Promise.all(Array.from({ length: 100 }, (_, n) => put([...keys, '/m'], String(n))));
      await put(['/z/last']);
      await recorder.until(() => recorder.state.has('/z/last'));
      expect(recorder.revisions).toEqual(recorder.revisions.toSorted((a, b) => a - b));
      expect(recorder.revisions).toHaveLength(301);
      for (const { changes } of recorder.batches.slice(0, -1)) expect(changes.length % keys.length).toBe(0);
      expect([recorder.snapshots.length, recorder.disconnections]).toEqual([1, []]);
    });

    test('asks for access to each subtree, not to the keys between them', async () => {
      const { disconnections } = await subscribe('narrow', ['/b', '/y']);
      expect(disconnections[0]).toContain('ROLE read "/b" "/b0", and the same for /y');
    });

    test('sees the keys without a leading slash that the user may read', async () => {
      await put(['a/s/1', 'z/s/1', 'z/sibling']);
      const subtrees = ['/a/s', '/z/s'];
      const [wide, narrow] = [await subscribe('root', subtrees), await subscribe('narrow', subtrees)];
      await put(['a/s/2', 'z/s/2', 'z/sibling']);
      for (const recorder of [wide, narrow]) await recorder.until(() => recorder.state.has('z/s/2'));
      expect([...wide.state.keys()].sort()).toEqual(['a/s/1', 'a/s/2', 'z/s/1', 'z/s/2']);
      expect([...narrow.state.keys()]).toEqual(['z/s/1', 'z/s/2']);
    });

    /** Restarts etcd, and changes its keys through another port before the subscription can reach it again. */
    async function restartWith(change: (client: Client) => Promise<unknown>): Promise<void> {
      const hidden = `127.0.0.1:${await claimPort()}`;
      await etcd.restart({ endpoint: hidden });
      const client = new Client(login('root', hidden));
      await change(client).finally(() => client.close());
      await etcd.restart();
    }

    test('after a reconnect, delivers each missed change, and no snapshot', async () => {
      await put(['/a/r/old']);
      const recorder = await subscribe('narrow', ['/a/r', '/z/r']);
      await restartWith(async (client) => {
        await put(['/z/r/brief'], 'v', client);
        for (const key of ['/z/r/brief', '/a/r/old']) await client.deleteRange({ key: Buffer.from(key) });
      });
      await recorder.until(() => recorder.revisions.length === 3);
      expect([recorder.state.size, recorder.snapshots.length]).toEqual([0, 1]);
    });

    test('after a restore that has caught up in revisions, logs in again and drops the lost keys', async () => {
      const backup = `${etcd.dataDir}.backup`;
      await put(['/a/g/kept']);
      await etcd.kill();
      await cp(etcd.dataDir, backup, { recursive: true });
      await etcd.restart();
      // A token names the index of its login, and etcd doesn't respond to it until it has reached that index.
      for (let n = 0; n < 40; n++) await root.leaseGrant({ TTL: 600 });
      const recorder = await subscribe('narrow', ['/a/g']);
      await put(['/a/g/ghost']);
      await recorder.until(() => recorder.state.has('/a/g/ghost'));
      await etcd.kill();
      await rm(etcd.dataDir, { recursive: true });
      await cp(backup, etcd.dataDir, { recursive: true });
      await restartWith(async (client) => {
        for (let n = 0; n < 3; n++) await put(['/other'], 'v', client);
      });
      await put(['/a/g/new']);
      await recorder.until(() => recorder.state.has('/a/g/new'));
      expect([...recorder.state.keys()]).toEqual(['/a/g/kept', '/a/g/new']);
    });
  },
);
