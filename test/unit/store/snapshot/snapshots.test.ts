import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../../../src/lib/fs/disk.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { type ExportTask, Snapshots, type StateSnapshot } from '../../../../src/store/snapshot/snapshots.ts';

let directory: string;
let snapshots: Snapshots;
let copies: number;
/** A fake of the worker thread that exports the state. */
let exportTo: (task: ExportTask, signal: AbortSignal) => Promise<void>;
const never = new AbortController().signal;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'confetd-snapshots-'));
  copies = 0;
  exportTo = ({ file }) => writeFile(file, 'a database');
  snapshots = new Snapshots({
    disk: new NodeDisk(),
    clock: new NodeClock(),
    log: silentLog,
    copyState: async () => {
      const copied = join(directory, `copy-${++copies}`);
      await mkdir(copied);
      return {
        bytes: 0,
        directory: copied,
        async *chunks() {},
        close: () => rm(copied, { recursive: true }),
      };
    },
    export: async (task, signal) => {
      await exportTo(task, signal);
      return 7;
    },
  });
});
afterEach(async () => {
  await snapshots.close();
  expect(await readdir(directory)).toEqual([]);
  await rm(directory, { recursive: true });
});

async function read(snapshot: StateSnapshot): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of snapshot.chunks()) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

test('a snapshot is the database and its SHA-256', async () => {
  const snapshot = await snapshots.open(never);
  const digest = createHash('sha256').update('a database').digest();
  expect(snapshot.bytes).toBe(10 + 32);
  expect(snapshot.revision).toBe(7);
  expect(await read(snapshot)).toEqual(Buffer.concat([Buffer.from('a database'), digest]));
  snapshot.close();
});

test('at most two snapshots are open at a time; closing one frees its slot', async () => {
  const first = await snapshots.open(never);
  const second = await snapshots.open(never);
  await expect(snapshots.open(never)).rejects.toMatchObject({ code: 'resource_exhausted' });
  first.close();
  first.close();
  const third = await snapshots.open(never);
  await expect(snapshots.open(never)).rejects.toMatchObject({ code: 'resource_exhausted' });
  second.close();
  third.close();
});

test('a cancelled or failed snapshot leaves no files and frees its slot', async () => {
  const client = new AbortController();
  exportTo = async ({ file }, signal) => {
    await writeFile(file, 'half a data');
    client.abort();
    signal.throwIfAborted();
  };
  await expect(snapshots.open(client.signal)).rejects.toMatchObject({ code: 'cancelled' });
  exportTo = async () => {
    throw new Error('ENOSPC: no space left on device, write');
  };
  for (let tries = 0; tries < 3; tries++) {
    await expect(snapshots.open(never)).rejects.toMatchObject({
      code: 'disk',
      message: expect.stringContaining('no space left on device'),
    });
  }
});
