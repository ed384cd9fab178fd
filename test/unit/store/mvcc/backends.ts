import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { NodeDisk } from '../../../../src/lib/node/disk.js';
import type { Backend, BackendCopy } from '../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../src/store/mvcc/backend/lmdb.js';
import { MemoryBackend } from '../../../support/memory-backend.js';

/** A kind of backend, as tests that run over both need it. */
export interface BackendKind {
  readonly name: string;
  open(place: Place): Promise<Backend>;
  /** What a process that ended without closing finds. */
  reopen(place: Place, backend: Backend): Promise<Backend>;
  restore(place: Place, copy: BackendCopy): Promise<Backend>;
}

export interface Place {
  readonly directory: string;
}

export async function makePlace(): Promise<Place> {
  return { directory: await mkdtemp(join(tmpdir(), 'confetd-store-')) };
}

export async function removePlace({ directory }: Place): Promise<void> {
  await rm(directory, { recursive: true, force: true });
}

const quotaBytes = 2 ** 30;
let restored = 0;

export const BACKENDS: readonly BackendKind[] = [
  {
    name: 'memory',
    open: async () => new MemoryBackend({ writing: () => setImmediate() }),
    reopen: async (_place, backend) => backend,
    restore: async (_place, copy) => MemoryBackend.import(copy.chunks()),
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
