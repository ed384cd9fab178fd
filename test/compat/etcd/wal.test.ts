import { execFileSync } from 'node:child_process';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../src/lib/fs/disk.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { Wal } from '../../../src/store/wal/wal.ts';
import { startEtcd } from '../../support/etcd.ts';
import { peer, peers } from '../../support/peers.ts';

describe.skipIf(!peers('etcd', 'etcdctl'))('the WAL format', () => {
  const etcdctl = (endpoint: string, ...args: string[]) =>
    execFileSync(peer('etcdctl') as string, ['--endpoints', endpoint, ...args], {
      encoding: 'utf8',
    });

  test("confetd reads etcd's WAL, and etcd recovers the same keys from a WAL that confetd wrote", async () => {
    const etcd = await startEtcd();
    try {
      for (let count = 0; count < 20; count++)
        etcdctl(etcd.endpoint, 'put', `key${count}`, 'x'.repeat(count * 100));
      await etcd.kill();
      const options = { clock: new NodeClock(), segmentBytes: 8 * 1024 };
      const [disk, directory] = [new NodeDisk(), join(etcd.dataDir, 'member/wal')];
      const theirs = await Wal.open(disk, directory, 0, options);
      const { entries, hardState, metadata } = theirs.contents;
      await theirs.wal.close();
      expect(metadata.format).toBe(0);
      expect(entries.map(({ index }) => index)).toEqual(entries.map((_, at) => at + 1));
      expect(entries.filter(({ data }) => data.includes('key'))).toHaveLength(20);
      expect(hardState?.commit).toBeGreaterThanOrEqual(20);

      // Delete the database too, so that etcd has to recover everything from the rewritten WAL.
      await rm(join(etcd.dataDir, 'member/snap'), { recursive: true });
      await rename(directory, `${directory}.theirs`);
      const ours = await Wal.create(disk, directory, metadata, options);
      for (const entry of entries) await ours.append([entry], undefined);
      await ours.append([], hardState);
      await ours.close();
      expect(ours.segments.length).toBeGreaterThan(2);
      await rm(`${directory}.theirs`, { recursive: true });
      await etcd.restart();
      const values = JSON.parse(etcdctl(etcd.endpoint, 'get', '--prefix', 'key', '-w', 'json')) as {
        kvs: { key: string; value?: string }[];
      };
      expect(values.kvs).toHaveLength(20);
      etcdctl(etcd.endpoint, 'put', 'after', 'restart');
    } finally {
      await etcd.stop();
    }
  });
});
