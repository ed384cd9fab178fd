import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { WatchMonitor } from '../../../src/client/watch-monitor.ts';
import { ManualClock } from '../../support/clocks.ts';

function setUp(revision: () => number | undefined) {
  const clock = new ManualClock();
  const monitor = new WatchMonitor(clock);
  const counts = { probes: 0, silenced: 0 };
  const streams = Array.from({ length: 10 }, () => {
    const stream = {
      probe: vi.fn(async () => {
        counts.probes++;
        return revision();
      }),
      onSilence: (): void => {
        counts.silenced++;
        monitor.remove(stream);
      },
    };
    monitor.add(stream);
    return stream;
  });
  const pass = async (seconds: number): Promise<void> => {
    for (let n = 0; n < seconds; n++) {
      clock.advance(1_000);
      await setImmediate();
    }
  };
  return { clock, counts, streams, pass };
}

test('an idle store gets four probes a minute for all watches', async () => {
  const { counts, pass } = setUp(() => 5);
  await pass(15);
  counts.probes = 0;
  await pass(60);
  expect(counts).toEqual({ probes: 4, silenced: 0 });
});

test.each(['moves', 'is unknown'])(
  'one dead stream is noticed within 30 s if the revision %s',
  async (kind) => {
    let revision = 0;
    const { clock, counts, streams, pass } = setUp(() => (kind === 'moves' ? ++revision : undefined));
    await pass(45);
    expect(counts.silenced).toBe(0);
    streams[9]?.probe.mockReturnValue(new Promise(() => {}));
    await pass(29);
    expect([counts.silenced, clock.timers]).toEqual([10, 0]);
  },
);
