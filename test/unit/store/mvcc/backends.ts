import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { NodeDisk } from '../../../../src/lib/fs/disk.js';
import type { Backend, BackendCopy } from '../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../src/store/mvcc/backend/lmdb.js';
import { MemoryBackend } from '../../../support/memory-backend.js';

/** An implementation of the backend, for tests that run on each. */
export interface BackendKind {
  readonly name: string;
  open(tempDir: TempDir): Promise<Backend>;
  /** Opens the same state again, as after a restart. */
  reopen(tempDir: TempDir, backend: Backend): Promise<Backend>;
  restore(tempDir: TempDir, copy: BackendCopy): Promise<Backend>;
}

export interface TempDir {
  readonly directory: string;
}

export async function createTempDir(): Promise<TempDir> {
  return { directory: await mkdtemp(join(tmpdir(), 'confetd-store-')) };
}

export async function removeTempDir({ directory }: TempDir): Promise<void> {
  await rm(directory, { recursive: true, force: true });
}

const quotaBytes = 2 ** 30;
let restored = 0;

export const BACKENDS: readonly BackendKind[] = [
  {
    name: 'memory',
    open: async () => new MemoryBackend({ writing: () => setImmediate() }),
    reopen: async (_tempDir, backend) => backend,
    restore: async (_tempDir, copy) => MemoryBackend.import(copy.chunks()),
  },
  {
    name: 'LMDB',
    open: ({ directory }) =>
      LmdbBackend.open({ directory: join(directory, 'state'), quotaBytes, disk: new NodeDisk() }),
    reopen: async ({ directory }, backend) => {
      await backend.close();
      return LmdbBackend.open({ directory: join(directory, 'state'), quotaBytes, disk: new NodeDisk() });
    },
    restore: ({ directory }, copy) =>
      LmdbBackend.import(copy.chunks(), {
        directory: join(directory, `restored-${++restored}`),
        quotaBytes,
        disk: new NodeDisk(),
      }),
  },
];
