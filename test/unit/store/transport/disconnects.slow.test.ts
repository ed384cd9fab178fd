import * as fc from 'fast-check';
import { assert, expect, test, vi } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { MessageType } from '../../../../src/proto/generated/raft.ts';
import { isUrgent } from '../../../../src/store/transport/outbox.ts';
import { eventually } from '../../../support/daemon.ts';
import { append, message, PeerNode } from './harness.ts';
import { start } from './nodes.ts';

type Step =
  { kind: 'send'; count: number; bytes: number } | { kind: 'cut' } | { kind: 'close' } | { kind: 'wait' };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('send' as const),
      count: fc.integer({ min: 1, max: 20 }),
      bytes: fc.constantFrom(0, 10, 5_000, 200_000),
    }),
  },
  { weight: 2, arbitrary: fc.constant({ kind: 'wait' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'cut' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'close' as const }) },
);

test('under any disconnects, urgent and bulk messages each arrive as an ordered subsequence, and delivery resumes', async () => {
  const one = await PeerNode.start(1n, { limits: { batchBytes: 50_000 } });
  const two = await PeerNode.start(2n);
  one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
  try {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), async (steps) => {
        two.host.received.length = 0;
        let sent = 0;
        const send = (bytes: number): void => {
          sent++;
          const urgent = message(1n, 2n, { type: MessageType.HEARTBEAT, index: sent });
          one.transport.send([bytes === 0 ? urgent : append(1n, 2n, sent + 1, bytes)]);
        };
        for (const action of steps) {
          if (action.kind === 'send') for (let n = 0; n < action.count; n++) send(action.bytes);
          else if (action.kind === 'cut') two.port.cut();
          else if (action.kind === 'close') {
            await two.port.close();
            await two.reopen();
          } else await new Promise((resolve) => setTimeout(resolve, 3));
        }
        // The last message may arrive only on the next connection.
        const last = sent + 1;
        await eventually(() => {
          if (one.transport.activeSince(2n) !== undefined) send(1);
          assert(two.host.received.some(({ index }) => index >= last));
        });
        for (const urgent of [true, false]) {
          const lane = two.host.received.filter((received) => isUrgent(received) === urgent);
          const indexes = lane.map(({ index }) => index);
          expect(indexes).toEqual([...new Set(indexes)].sort((a, b) => a - b));
          expect(indexes.every((index) => index <= sent)).toBe(true);
        }
        await eventually(() => assert(two.host.received.at(-1)?.index === sent));
      }),
      { numRuns: 40 },
    );
  } finally {
    await one.close();
    await two.close();
  }
}, 60_000);

test('warns of a lost member only when it stays away for longer than a restart', async () => {
  const log = { ...silentLog, info: vi.fn(), warn: vi.fn() };
  const [one, two] = [await start(1n, { log }), await start(2n)];
  one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
  await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
  await two.port.close();
  const failure = [expect.anything(), expect.stringContaining("can't connect to a member")];
  await eventually(() => expect(log.info).toHaveBeenCalledWith(...failure));
  expect(log.warn).not.toHaveBeenCalled();
  const laterMs = one.clock.monotonicMs() + 60_000;
  using _clock = vi.spyOn(NodeClock.prototype, 'monotonicMs').mockReturnValue(laterMs);
  await eventually(() => expect(log.warn).toHaveBeenCalledExactlyOnceWith(...failure));
});
