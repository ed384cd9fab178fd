// Measures the memory that a member needs to delete many keys, with a renderer and watchers attached.
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { DeleteRangeRequest, PutRequest, type RequestOp } from '../../../src/proto/generated/etcd_rpc.ts';
import { putOp } from '../../../src/proto/index.ts';
import { Daemon, directoryWith, scratch, waitForFile } from '../../support/daemon.ts';

const LEASE = 7n;
const OLD = { key: Buffer.from('/old/'), rangeEnd: Buffer.from('/old0') };

const keyAt = (at: number): Buffer => Buffer.from(`/old/service/${String(at).padStart(7, '0')}`);
const deleteOp = (request: Partial<DeleteRangeRequest>): RequestOp => ({
  request: { $case: 'requestDeleteRange', value: DeleteRangeRequest.fromPartial(request) },
});

const DELETIONS = {
  range: (client: Client) => client.deleteRange(OLD),
  transaction: (client: Client) =>
    client.txn({ success: [deleteOp({ ...OLD, key: keyAt(100) }), deleteOp(OLD)] }),
  lease: (client: Client) => client.leaseRevoke(LEASE),
  v2: (_: Client, daemon: Daemon) => fetch(`${daemon.url}/v2/keys/old?recursive=true`, { method: 'DELETE' }),
};

export interface StoreContents {
  readonly keys: number;
  readonly valueBytes: number;
  /** Whether all keys are attached to one lease. */
  readonly isLeased: boolean;
}

export interface FilledStore extends StoreContents {
  readonly dataDir: string;
}

export interface LargeDeletion {
  readonly kind: keyof typeof DELETIONS;
  /** Whether the watcher asks for the deleted values. */
  readonly prevKv: boolean;
  /** Whether the member is killed after its response, so that the figure includes its next start. */
  readonly replays: boolean;
}

function memoryMiB(daemon: Daemon, field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${daemon.process.pid}/status`, 'utf8');
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) / 1024;
}

function connect(daemon: Daemon): Client {
  const options = { clock: new NodeClock(), random: new NodeRandom(), requestTimeoutMs: 120_000 };
  return new Client({ endpoints: [daemon.endpoint], ...options });
}

/** Creates a data directory, of which each measurement takes a copy. */
export async function fillStore(contents: StoreContents): Promise<FilledStore> {
  const { keys, valueBytes, isLeased } = contents;
  const daemon = await Daemon.start();
  const client = connect(daemon);
  try {
    await client.leaseGrant({ ID: LEASE, TTL: 3_600 });
    const fields = { value: Buffer.alloc(valueBytes, 'x'), lease: isLeased ? LEASE : 0n };
    const step = Math.min(128, Math.floor(1_400_000 / valueBytes));
    for (let from = 0; from < keys; from += step) {
      const success = Array.from({ length: Math.min(step, keys - from) }, (_, at) =>
        putOp(PutRequest.fromPartial({ key: keyAt(from + at), ...fields })),
      );
      await client.txn({ success });
    }
  } finally {
    client.close();
    await daemon.stop();
  }
  return { ...contents, dataDir: daemon.dataDir };
}

/** Returns by how many MiB a freshly started member grows at most, until the deletion is in its database. */
export async function measureDeletion(store: FilledStore, deletion: LargeDeletion): Promise<number> {
  const out = join(scratch(), 'out');
  const dataDir = join(scratch(), 'data');
  cpSync(store.dataDir, dataDir, { recursive: true });
  // By default, a history of this size is compacted at any moment, and the deleted values are read below.
  const args = ['--confdir', confdirFor(out), '--auto-compaction-retention', '0'];
  const daemon = await Daemon.start({ dataDir, args });
  const client = connect(daemon);
  onTestFinished(async () => {
    client.close();
    await daemon.kill();
    rmSync(dataDir, { recursive: true });
  });
  const startRevision = (await client.newestRevision()) + 1;
  await client.put({ key: Buffer.from('/new/key'), value: Buffer.from('before') });
  await waitForFile(out, (text) => text === 'before');
  const seen = { keys: 0, bytes: 0 };
  const watch = { ...OLD, prevKv: deletion.prevKv, startRevision };
  const watching = client.watchUntil(watch, new AbortController().signal, async ({ events }) => {
    seen.keys = events.length;
    for (const { prevKv } of events) seen.bytes += prevKv?.value.length ?? 0;
    return true;
  });
  const before = memoryMiB(daemon, 'VmRSS');
  // Resets the peak: see proc_pid_clear_refs(5).
  writeFileSync(`/proc/${daemon.process.pid}/clear_refs`, '5');

  // On a busy machine, the member may give up waiting for the entry, which it applies all the same.
  await DELETIONS[deletion.kind](client, daemon).catch((error: Error) =>
    expect(error.message).toContain('timed out'),
  );
  let peak = 0;
  if (deletion.replays) {
    peak = memoryMiB(daemon, 'VmHWM');
    await daemon.kill();
    await daemon.restart();
  }
  await watching;
  expect(seen).toEqual({
    keys: store.keys,
    bytes: deletion.prevKv ? store.keys * store.valueBytes : 0,
  });
  await client.put({ key: Buffer.from('/new/key'), value: Buffer.from('after') });
  await waitForFile(out, (text) => text === 'after');
  // A physical compaction responds when all earlier entries are in the database.
  await client.compact({ revision: 2, physical: true });
  expect((await client.range({ ...OLD, countOnly: true })).count).toBe(0);
  const last = await client.range({ key: keyAt(store.keys - 1), revision: startRevision });
  expect(last.kvs[0]?.value.length).toBe(store.valueBytes);
  return Math.max(peak, memoryMiB(daemon, 'VmHWM')) - before;
}

function confdirFor(dest: string): string {
  return directoryWith({
    'conf.d/out.toml': `[template]\nsrc = "out.hbs"\ndest = "${dest}"\nkeys = ["/new"]\n`,
    'templates/out.hbs': '{{getv "/new/key" "none"}}',
  });
}
