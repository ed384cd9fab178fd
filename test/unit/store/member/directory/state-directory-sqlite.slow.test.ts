import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { ConfState } from '../../../../../src/proto/generated/raft.ts';
import {
  StateDirectory,
  type StateDirectoryDeps,
} from '../../../../../src/store/member/directory/state-directory.ts';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { currentPair } from '../../../../support/current-pair.ts';
import { openFiles } from '../../../../support/open-files.ts';
import { sqliteOptions } from '../../mvcc/backends.ts';
import { entry, openStore, put, query, Recorder } from '../../mvcc/harness.ts';

describe('state directory with SQLite', () => {
  test('replaces the state during reads and watches, and releases the previous one', async () => {
    const root = await mkdtemp(join(tmpdir(), 'confetd-state-'));
    const snap = join(root, 'snap');
    await mkdir(snap);
    const disk = new NodeDisk();
    const open = (path: string) => SqliteBackend.open(sqliteOptions(path));
    const ports: StateDirectoryDeps = {
      disk,
      log: silentLog,
      openBackend: open,
      importBackend: (path, chunks) => SqliteBackend.import(chunks, sqliteOptions(path)),
      removeBackend: (path) => SqliteBackend.remove(path, disk),
    };
    const name = (at: number): string => `k${String(at).padStart(5, '0')}`;
    // Both have the same history; the sender has more of it.
    const sender = openStore(await open(join(root, 'sender')));
    const first = await open(join(snap, 'db'));
    await first.write([{ table: 'meta', key: 'identity', value: Buffer.from('me') }]);
    await first.close();
    const directory = await StateDirectory.open(snap, ports);
    await directory.recover(undefined);
    const store = openStore(directory.backend);
    for (const target of [sender, store]) {
      entry(target, (txn) => {
        for (let at = 0; at < 5_000; at++) txn.put(name(at), Buffer.from('old'), 0n);
      });
      await target.flush();
    }
    entry(sender, (txn) => {
      const confState = ConfState.encode({ voters: [7n], learners: [] }).finish();
      txn.table('meta').put('confState', Buffer.from(confState));
      txn.table('meta').put('identity', Buffer.from('sender'));
    });
    for (let at = 0; at < 500; at++) put(sender, name(at), 'new');

    const synced = new Recorder();
    store.watch({ ...query('k', 'l'), startRevision: 0, noPut: false, noDelete: false }, synced);
    const slow = new Recorder(1);
    const slowly = store.watch({ ...query('k', 'l'), startRevision: 0, noPut: false, noDelete: false }, slow);

    const copy = await sender.copy();
    const staged = await directory.stage(copy.chunks());
    await copy.close();
    expect(staged).toMatchObject({ index: sender.applied.index, confState: { voters: [7n] } });
    directory.accept(staged);
    const watching = synced.has(500);
    const before = store.range(query('k', 'l'));
    const backend = await directory.install(staged);
    expect(await before).toMatchObject({ count: 5_000, revision: 2 });
    const reading = store.range(query('k', 'l'));
    const restored = store.restore(backend);
    await expect(reading).rejects.toMatchObject({ code: 'unavailable' });
    await restored;
    await directory.removePrevious();
    await watching;
    await slow.has(1);
    slow.credit = Number.POSITIVE_INFINITY;
    slowly.resume();
    await slow.has(500);
    const expected = Array.from({ length: 500 }, (_, at) => 3 + at);
    expect([synced.revisions, slow.revisions]).toEqual([expected, expected]);
    expect(currentPair(store, name(0))?.value.toString()).toBe('new');
    expect(store.revision).toBe(sender.revision);
    expect(store.table('meta').get('identity')?.toString()).toBe('me');

    expect((await readdir(snap)).sort()).toEqual([
      'CURRENT',
      `db-${staged.index.toString(16).padStart(16, '0')}`,
    ]);
    expect(openFiles(join(snap, 'db'))).toEqual([]);
    expect(openFiles(snap)).not.toEqual([]);

    put(store, 'after');
    await store.close();
    expect(openFiles(snap)).toEqual([]);
    const again = await StateDirectory.open(snap, ports);
    const reopened = openStore(await again.recover(staged.index));
    expect(currentPair(reopened, 'after')).toBeDefined();
    await reopened.close();
    await sender.close();
    await rm(root, { recursive: true });
  });
});
