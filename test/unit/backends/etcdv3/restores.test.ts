import { expect, test } from 'vitest';
import { RestoreDetector } from '../../../../src/backends/etcdv3/restores.ts';
import { silentLog } from '../../../../src/lib/io/index.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { ManualClock } from '../../../support/clocks.ts';

/** `a5x` is the key `/a`, put at revision 5 with the value `x`. */
function snapshot(revision: number, text: string) {
  const pairs = [...text.matchAll(/([a-z])(\d+)(\w*)/g)].map(([, name, at, value = '']) => ({
    key: `/${name}`,
    modRevision: Number(at),
    value,
  }));
  return { origin: 'c1', revision, pairs };
}

// The previous process has seen `a3 b5 c7` at revision 10. Without `past`, that revision is compacted.
test.each([
  { name: 'ordinary changes', past: 'a3 b5 c7', now: 'a12 d13', isRestored: false },
  { name: 'changes and a compaction', now: 'a3 b12 d13', isRestored: false },
  { name: 'the deletion of all keys and a compaction', now: '', isRestored: false },
  { name: 'a key that the history lacks', past: 'a3 b5', now: 'a3 b5', isRestored: true },
  { name: 'another value at the same revision', now: 'a3 b5 c7x', isRestored: true },
  { name: 'an older version beside a lost key', now: 'a3 b4', isRestored: true },
  { name: 'a put that was never seen', now: 'a3 d9', isRestored: true },
  { name: 'a deleted key that is back', now: 'a3 b5 c7 d2', isRestored: true },
])('$name: restored is $isRestored', async ({ past, now, isRestored }) => {
  const files = new Map<string, string>();
  async function runProcess(revision: number, keys: string): Promise<number> {
    const detector = new RestoreDetector({
      clock: new ManualClock(),
      log: silentLog,
      stateFiles: {
        readText: async (name) => files.get(name),
        saveText: async (name, text) => void files.set(name, text),
      },
      read: async () => (past === undefined ? snapshot(20, now) : snapshot(10, past)),
    });
    await detector.check([''], snapshot(revision, keys), new AbortController().signal);
    await detector.close();
    return detector.restoredAt;
  }
  expect(await runProcess(10, 'a3 b5 c7')).toBe(0);
  const restoredAt = await runProcess(20, now);
  expect(restoredAt > 0).toBe(isRestored);
  expect(await runProcess(20, now)).toBe(restoredAt);
});

test.each([
  { name: 'closed long before the shutdown', others: 0, afterMs: 3_600_000, isRestored: false },
  { name: 'closed by the shutdown', others: 0, afterMs: 30_000, isRestored: true },
  { name: 'closed beside another one', others: 1, afterMs: 3_600_000, isRestored: true },
])(
  'lost keys of a subscription that was $name: restored is $isRestored',
  async ({ others, afterMs, isRestored }) => {
    const files = new Map<string, string>();
    const clock = new VirtualClock();
    const { signal } = new AbortController();
    const start = () =>
      new RestoreDetector({
        clock,
        log: silentLog,
        stateFiles: {
          readText: async (name) => files.get(name),
          saveText: async (name, text) => void files.set(name, text),
        },
        read: async () => snapshot(10, ''),
      });
    const first = start();
    const release = first.retain(['/a']);
    if (others > 0) first.retain(['/a']);
    await clock.until(first.check(['/a'], snapshot(10, 'a3'), signal));
    release();
    await clock.advance(afterMs);
    await first.close();
    await clock.advance(3_600_000);
    const { restoredAt } = await clock.until(start().check(['/b'], snapshot(20, 'b2'), signal));
    expect(restoredAt > 0).toBe(isRestored);
  },
);
