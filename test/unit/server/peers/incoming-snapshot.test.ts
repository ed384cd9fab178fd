import { expect, test } from 'vitest';
import type { Timer } from '../../../../src/lib/io/clock.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import {
  HandshakeResult,
  SnapshotChunk,
  type SnapshotResponse,
} from '../../../../src/proto/generated/peer.ts';
import type { StreamCall } from '../../../../src/server/grpc/call.ts';
import { IncomingSnapshot } from '../../../../src/server/peers/incoming-snapshot.ts';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/types.ts';
import { DEFAULT_PEER_LIMITS } from '../../../../src/store/transport/limits.ts';
import { PeerTraffic } from '../../../../src/store/transport/peer-traffic.ts';

test('a rejected snapshot leaves no timer behind, which would delay the exit of the process', async () => {
  const timers = new Set<Timer>();
  const clock = Object.assign(new NodeClock(), {
    schedule(): Timer {
      const timer = { cancel: () => void timers.delete(timer) };
      timers.add(timer);
      return timer;
    },
  });
  const receipts: SnapshotResponse[] = [];
  const call: StreamCall<SnapshotResponse> = {
    caller: ANONYMOUS_CALLER,
    unsentBytes: 0,
    isBackpressured: () => false,
    send: (receipt) => void receipts.push(receipt),
    end() {},
    pause() {},
    resume() {},
  };
  const deps = { clock, log: silentLog, limits: DEFAULT_PEER_LIMITS, traffic: new PeerTraffic() };
  const reject = () => Promise.resolve(HandshakeResult.STARTING);
  const snapshot = new IncomingSnapshot(call, deps, reject, () => Promise.resolve());
  snapshot.onMessage(SnapshotChunk.fromPartial({}));
  await snapshot.ended;
  expect(receipts).toEqual([{ handshake: HandshakeResult.STARTING }]);
  expect(timers.size).toBe(0);
});
