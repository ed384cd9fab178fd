import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../../../src/lib/fs/disk.ts';
import { AlarmResponse, MemberListResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { BoltWriter } from '../../../../src/store/snapshot/bbolt/writer.ts';
import {
  ScheduledSnapshots,
  type ScheduledSnapshotsDeps,
} from '../../../../src/store/snapshot/scheduled-snapshots.ts';
import { openSnapshot } from '../../../../src/store/snapshot/snapshot-file.ts';

const HOUR = 3_600_000;
const MINUTE = 60_000;
/** 2026-12-23 at 3:00. */
const NIGHT = Date.UTC(2026, 11, 23, 3);
const disk = new NodeDisk();

let root: string;
let directory: string;
let snapshot: Buffer;
let revision: number;
let nowMs: number;
let errors: string[];
/** How long a save takes. */
let saveMs: number;
let isCorrupt: boolean;
/** The disk of the directory. */
let target: ScheduledSnapshotsDeps['disk'];
let running: ScheduledSnapshots | undefined;
/** The timer that was set last; it is set again after each attempt. */
let timers: ((timer: { readonly delayMs: number; readonly run: () => void }) => void)[];

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'confetd-scheduled-'));
  directory = join(root, 'backups');
  await mkdir(directory);
  const file = await disk.open(join(root, 'database'), 'create');
  await new BoltWriter(file).end();
  await file.close();
  const database = await readFile(join(root, 'database'));
  snapshot = Buffer.concat([database, createHash('sha256').update(database).digest()]);
  revision = 7;
  nowMs = NIGHT;
  errors = [];
  saveMs = 0;
  isCorrupt = false;
  target = new NodeDisk();
  timers = [];
});
afterEach(async () => {
  await running?.close();
  await rm(root, { recursive: true });
});

/** Starts the second of three members. The returned function waits for the next attempt, and returns how long that was. */
async function start(keep = 3, directoryId = 0xabcn): Promise<() => Promise<number>> {
  const nextTimer = () =>
    new Promise<{ readonly delayMs: number; readonly run: () => void }>((resolve) => timers.push(resolve));
  const ignore = (): void => {};
  const first = nextTimer();
  running = new ScheduledSnapshots(
    { directory, everyMs: 6 * HOUR, keep },
    {
      disk: target,
      clock: {
        monotonicMs: () => nowMs,
        wallMs: () => nowMs,
        schedule: (delayMs, run) => {
          timers.shift()?.({ delayMs, run });
          return { cancel: ignore };
        },
        yield: () => Promise.resolve(),
      },
      log: { debug: ignore, info: ignore, warn: ignore, error: (_fields, line) => errors.push(line) },
      snapshots: {
        open: async () => ({
          bytes: snapshot.length,
          revision,
          async *chunks() {
            nowMs += saveMs;
            if (snapshot.length === 0) throw new Error('EIO: i/o error, read');
            yield snapshot;
          },
          close: ignore,
        }),
      },
      member: {
        identity: { name: 'm/2', memberId: 2n, clusterId: 9n, directoryId },
        alarm: async ({ alarm }) =>
          AlarmResponse.fromPartial({ alarms: isCorrupt ? [{ memberID: 3n, alarm }] : [] }),
        memberList: async () =>
          MemberListResponse.fromPartial({ members: [{ ID: 1n }, { ID: 2n }, { ID: 3n }] }),
      },
    },
  );
  running.start();
  let timer = await first;
  return async () => {
    const { delayMs, run } = timer;
    nowMs += delayMs;
    const next = nextTimer();
    run();
    timer = await next;
    return delayMs;
  };
}

test('saves complete snapshots, named by time and revision, and keeps the newest', async () => {
  await writeFile(join(directory, 'm%2F2-abc-2026-12-22T210000Z-rev5.db.part'), 'half');
  await writeFile(join(directory, 'other.db'), 'not ours');
  const attempt = await start(2);
  // The second member's first snapshot; the others make theirs a minute earlier and later.
  expect(await attempt()).toBe(2 * MINUTE);
  expect(await readdir(directory)).toEqual(['m%2F2-abc-2026-12-23T030200Z-rev7.db', 'other.db']);
  revision = 8;
  expect(await attempt()).toBe(6 * HOUR);
  expect(await attempt()).toBe(6 * HOUR);
  const kept = ['m%2F2-abc-2026-12-23T090200Z-rev8.db', 'm%2F2-abc-2026-12-23T150200Z-rev8.db'];
  expect(await readdir(directory)).toEqual([...kept, 'other.db']);
  for (const name of kept) await (await openSnapshot(disk, join(directory, name), 'required')).close();
  expect(running?.lastSuccessMs).toBe(nowMs);
  expect(errors).toEqual([]);
});

test('resumes the schedule after a restart', async () => {
  await (await start())();
  await running?.close();
  nowMs += HOUR;
  const attempt = await start();
  expect(running?.lastSuccessMs).toBe(nowMs - HOUR);
  expect(await attempt()).toBe(5 * HOUR);
});

test("reports a missing directory and a snapshot that can't be read, tries again soon, and deletes nothing", async () => {
  const attempt = await start(1);
  await attempt();
  const saved = await readdir(directory);
  const good = snapshot;
  snapshot = Buffer.alloc(0);
  await attempt();
  expect(await readdir(directory)).toEqual(saved);
  expect(errors).toEqual([expect.stringMatching(/^no snapshot was saved: .*EIO/)]);
  snapshot = good;
  await rm(directory, { recursive: true });
  expect(await attempt()).toBe(10 * MINUTE);
  expect(errors[1]).toBe(
    `no snapshot was saved: the directory ${directory} doesn't exist: create it, or mount its disk (--snapshot-dir)`,
  );
  expect(running?.lastSuccessMs).toBe(NIGHT + 2 * MINUTE);
  expect(running?.failure).toBe(errors[1]);
  await mkdir(directory);
  await attempt();
  expect(await readdir(directory)).toHaveLength(1);
  expect(running?.failure).toBe('');
});

test('knows of a missing directory before the first snapshot is due', async () => {
  await rm(directory, { recursive: true });
  await start();
  expect(running?.failure).toContain("doesn't exist");
});

test("isn't confused by a clock that was wrong", async () => {
  nowMs = Date.UTC(2031, 0, 1);
  await (await start(2))();
  await running?.close();
  nowMs = NIGHT;
  const attempt = await start(2);
  expect(await attempt()).toBe(2 * MINUTE);
  await attempt();
  expect(await readdir(directory)).toEqual([
    'm%2F2-abc-2026-12-23T030200Z-rev7.db',
    'm%2F2-abc-2026-12-23T090200Z-rev7.db',
  ]);
});

test('keeps the interval however long a snapshot takes', async () => {
  const attempt = await start();
  saveMs = 7 * MINUTE;
  await attempt();
  expect(await attempt()).toBe(6 * HOUR - 7 * MINUTE);
});

test("continues if an old snapshot can't be deleted", async () => {
  const attempt = await start(1);
  await attempt();
  const [first = ''] = await readdir(directory);
  target.remove = async (path) => {
    if (path.endsWith(first)) throw new Error(`EPERM: operation not permitted, unlink '${path}'`);
    await disk.remove(path);
  };
  await attempt();
  expect(await attempt()).toBe(6 * HOUR);
  expect(await readdir(directory)).toEqual([first, 'm%2F2-abc-2026-12-23T150200Z-rev7.db']);
  expect(errors).toHaveLength(2);
  expect(errors[0]).toMatch(/^old snapshots could not be deleted.*EPERM/);
});

test('deletes nothing while the cluster is corrupt', async () => {
  const attempt = await start(1);
  isCorrupt = true;
  await attempt();
  await attempt();
  expect(await readdir(directory)).toHaveLength(2);
  isCorrupt = false;
  await attempt();
  expect(await readdir(directory)).toHaveLength(1);
});

test('leaves the files of another daemon with the same name alone', async () => {
  await (await start(1, 0xdefn))();
  await running?.close();
  const [theirs = ''] = await readdir(directory);
  await writeFile(join(directory, `${theirs}.part`), 'half');
  await (await start(1))();
  expect(await readdir(directory)).toEqual([
    'm%2F2-abc-2026-12-23T030400Z-rev7.db',
    theirs,
    `${theirs}.part`,
  ]);
});

test('cancels a snapshot in progress when it is closed', async () => {
  const attempt = await start();
  let closed: Promise<void> | undefined;
  target.open = (path, how) => {
    closed = running?.close();
    return disk.open(path, how);
  };
  await attempt();
  await closed;
  expect(await readdir(directory)).toEqual([]);
  expect(errors).toEqual([]);
});

test('does not wait long for an unresponsive disk', async () => {
  const attempt = await start();
  const hanging = new Promise<void>((resolve) => {
    target.rename = () => {
      resolve();
      return new Promise(() => {});
    };
  });
  const saving = attempt();
  await hanging;
  const closed = running?.close();
  running = undefined;
  await saving;
  // The timer that was set last is that of close().
  void attempt();
  await closed;
});

test('is overdue only when an attempt has not ended within an interval', async () => {
  const attempt = await start();
  await attempt();
  nowMs += 12 * HOUR;
  expect(running?.isOverdue).toBe(false);
  nowMs += MINUTE;
  expect(running?.isOverdue).toBe(true);
  await attempt();
  expect(running?.isOverdue).toBe(false);
});
