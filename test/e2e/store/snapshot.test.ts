import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeDisk } from '../../../src/lib/fs/disk.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { KeyValue } from '../../../src/proto/generated/etcd_kv.ts';
import { PutRequest as Put, type PutRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { openSnapshot } from '../../../src/store/snapshot/snapshot-file.ts';
import { snapshotStatus } from '../../../src/store/snapshot/status.ts';
import { Cluster, NO_RECONFIG_CHECK } from '../../support/cluster.ts';
import { Daemon, eventually, scratch, spawnConfetctl } from '../../support/daemon.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e'];

describe('snapshots of a member under write load', () => {
  let daemon: Daemon;
  let client: Client;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
    client = new Client({ endpoints: [daemon.endpoint], clock: new NodeClock(), random: new NodeRandom() });
  });
  afterAll(async () => {
    client?.close();
    await daemon?.stop();
  });

  /** Gives all keys the same value, in one revision. */
  const write = (count: number) => {
    const put = (key: string): PutRequest =>
      Put.fromPartial({ key: Buffer.from(key), value: Buffer.from(`${count}`) });
    const success = KEYS.map((key) => ({ request: { $case: 'requestPut' as const, value: put(key) } }));
    return client.txn({ success });
  };
  const leftovers = () => readdir(join(daemon.dataDir, 'member/snap'));

  test('are consistent at one revision', async () => {
    const directory = scratch();
    let count = 0;
    let isOver = false;
    const writing = (async () => {
      while (!isOver) await write(++count);
    })();
    await eventually(() => expect(count).toBeGreaterThan(50));
    for (const name of ['1', '2', '3']) {
      const before = count;
      const path = join(directory, name);
      expect(await daemon.confetctl('snapshot', 'save', path)).toMatchObject({ code: 0 });
      const file = await openSnapshot(new NodeDisk(), path, 'required');
      const values = new Map<string, number>();
      for await (const pairs of file.database.pairs('key')) {
        for (const { value } of pairs) {
          const kv = KeyValue.decode(value);
          values.set(kv.key.toString(), Number(kv.value.toString()));
        }
      }
      await file.close();
      const [first = 0] = values.values();
      expect(values).toEqual(new Map(KEYS.map((key) => [key, first])));
      // The snapshot contains every write that was acknowledged before it began.
      expect(first).toBeGreaterThanOrEqual(before - 1);
    }
    isOver = true;
    await writing;
  });

  test('leave nothing behind when their client, or the daemon, is killed', async () => {
    const begin = () =>
      spawnConfetctl(['--endpoints', daemon.endpoint, 'snapshot', 'save', join(scratch(), 'file')]);
    const copying = () => eventually(async () => expect((await leftovers()).length).toBeGreaterThan(1));
    const nothingLeft = () => eventually(async () => expect(await leftovers()).toEqual(['FORMAT', 'db']));
    await nothingLeft();
    let saving = begin();
    await copying();
    await saving.end('SIGKILL');
    await nothingLeft();
    saving = begin();
    await copying();
    await daemon.kill();
    // The same exit code as etcdctl.
    expect(await saving.exited).toMatchObject({ code: 5 });
    expect((await leftovers()).length).toBeGreaterThan(1);
    await daemon.restart();
    await nothingLeft();
  });
});

test('the first snapshot of a member that joins has the keys', async () => {
  const directory = scratch();
  const schedule = ['--snapshot-dir', directory, '--snapshot-every', '10s'];
  const args = (name: string) => (name === 'm2' ? schedule : NO_RECONFIG_CHECK);
  const cluster = await Cluster.start({ kind: 'confetd', size: 1, args });
  onTestFinished(() => cluster.close());
  await cluster.etcdctl(['put', 'a', '1']);
  (await cluster.add('m2', cluster.member('m1'), true)).start('existing');
  const saved = async () => (await readdir(directory)).filter((name) => name.endsWith('.db')).sort();
  await eventually(async () => expect(await saved()).not.toEqual([]), { timeoutMs: 20_000 });
  expect((await saved())[0]).toMatch(/-rev2\.db$/);
});

test('a daemon saves snapshots periodically, and keeps the newest', async () => {
  const directory = scratch();
  const schedule = ['--snapshot-dir', directory, '--snapshot-every', '1s', '--snapshot-keep', '2'];
  const daemon = await Daemon.start({ args: ['--no-render', ...schedule] });
  expect(await daemon.confetctl('put', 'a', '1')).toMatchObject({ code: 0 });
  const saved = async () => (await readdir(directory)).filter((name) => name.endsWith('-rev2.db'));
  await eventually(async () => expect(await saved()).not.toEqual([]));
  const [first = ''] = await saved();
  await eventually(async () => expect(await saved()).not.toContain(first));
  expect(await daemon.stop()).toMatchObject({ code: 0 });
  const kept = await readdir(directory);
  expect(kept).toHaveLength(2);
  for (const name of kept) {
    const file = await openSnapshot(new NodeDisk(), join(directory, name), 'required');
    expect((await snapshotStatus(file.database)).revision).toBe(2);
    await file.close();
  }
});
