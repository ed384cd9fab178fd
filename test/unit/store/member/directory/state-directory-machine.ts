import { expect } from 'vitest';
import { type Disk, readFile } from '../../../../../src/lib/io/disk.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { ConfState } from '../../../../../src/proto/generated/raft.ts';
import {
  LOCAL_META_ROWS,
  StateDirectory,
  type StateDirectoryDeps,
} from '../../../../../src/store/member/directory/state-directory.ts';
import type { Backend } from '../../../../../src/store/mvcc/backend/backend.ts';
import { appliedRow } from '../../../../../src/store/mvcc/meta.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { SimBackends } from '../../../../sim/backend.ts';
import { SimDisk } from '../../../../sim/disk.ts';
import { MemoryBackend } from '../../../../support/memory-backend.ts';

export const SNAP = '/data/snap';
const RECORD = '/data/record';

/** The rows that a state has after so many entries, of the member that it belongs to. */
function rowsAt(index: number, owner: string) {
  const confState = ConfState.encode({ voters: [1n, BigInt(index)], learners: [] }).finish();
  const meta = (key: string, value: Uint8Array | string) => ({
    table: 'meta' as const,
    key,
    value: Buffer.from(value),
  });
  return [
    appliedRow({ index, term: 2, revision: index + 100 }),
    meta('confState', confState),
    { table: 'latest' as const, key: 'k', value: Buffer.from(`value at ${index}`) },
    meta('boot', `boot of ${owner}`),
    meta('identity', `identity of ${owner}`),
    // Only the sender has any.
    ...(owner === 'sender' ? [meta('instances', 'x')] : []),
  ];
}

export async function snapshotAt(index: number, drop?: string): Promise<AsyncIterable<Buffer>> {
  const sender = new MemoryBackend();
  await sender.write(rowsAt(index, 'sender').filter(({ key }) => key !== drop));
  return (await sender.copy()).chunks();
}

/** Checks that a state is consistent and has this member's local rows, and returns its index. */
export function read(backend: Backend): number {
  const { index } = JSON.parse(backend.get('meta', 'applied')?.toString() ?? '{"index":-1}') as {
    index: number;
  };
  expect(backend.get('latest', 'k')?.toString()).toBe(`value at ${index}`);
  expect(LOCAL_META_ROWS.map((key) => backend.get('meta', key)?.toString())).toEqual([
    'identity of me',
    'boot of me',
    undefined,
  ]);
  return index;
}

/** A machine with a member's state at entry 5, and the log's newest snapshot record in a sector of its own. */
export class Machine {
  readonly backends = new SimBackends();
  disk: SimDisk;
  /** The paths of the states that were opened without a verification. */
  readonly openedAsVerified: string[] = [];

  constructor(seed: number) {
    this.disk = new SimDisk(new Prng(seed));
  }

  async setUp(): Promise<this> {
    const { disk } = this;
    await disk.makeDirectory(SNAP);
    const backend = await this.backends.open(disk, `${SNAP}/db`);
    await backend.write(rowsAt(5, 'me'));
    await backend.close();
    await this.record(disk, 0, 'create');
    for (const directory of ['/', '/data', SNAP]) await disk.syncDirectory(directory);
    return this;
  }

  ports(disk: Disk): StateDirectoryDeps {
    return {
      disk,
      log: silentLog,
      openBackend: (path, options) => {
        if (options?.isVerified) this.openedAsVerified.push(path);
        return this.backends.open(disk, path);
      },
      importBackend: (path, chunks) => this.backends.import(disk, path, chunks),
      removeBackend: (path) => disk.remove(path),
    };
  }

  async record(disk: Disk, index: number, how: 'create' | 'write' = 'write'): Promise<void> {
    const file = await disk.open(RECORD, how);
    await file.write(0, Buffer.from(String(index).padStart(8, '0')));
    await file.sync();
    await file.close();
  }

  async recorded(disk: Disk): Promise<number | undefined> {
    return Number(await readFile(disk, RECORD)) || undefined;
  }

  async open(): Promise<StateDirectory> {
    const directory = await StateDirectory.open(SNAP, this.ports(this.disk));
    await directory.recover(await this.recorded(this.disk));
    return directory;
  }

  /** Performs all steps of receiving and installing a snapshot, as a member does. */
  async installSnapshot(directory: StateDirectory, disk: Disk, index: number): Promise<void> {
    const staged = await directory.stage(await snapshotAt(index));
    directory.accept(staged);
    await this.record(disk, staged.index);
    const previous = directory.backend;
    await directory.install(staged);
    await previous.close();
    await directory.removePrevious();
  }

  async defragment(directory: StateDirectory): Promise<void> {
    const previous = directory.backend;
    await directory.defragment();
    await previous.close();
    await directory.removePrevious();
  }
}
