import { expect, test } from 'vitest';
import type { Timer } from '../../../../src/lib/io/clock.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import {
  HandshakeResult,
  SnapshotChunk,
  type SnapshotResponse,
} from '../../../../src/proto/generated/peer.js';
import type { StreamCall } from '../../../../src/server/grpc/call.js';
import { IncomingSnapshot } from '../../../../src/server/peers/incoming-snapshot.js';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/types.js';
import { DEFAULT_PEER_LIMITS } from '../../../../src/store/transport/limits.js';
import { PeerTraffic } from '../../../../src/store/transport/peer-traffic.js';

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
