import { expect, test } from 'vitest';
import { enumName } from '../../../../../src/proto/enum-name.ts';
import { type Message, MessageType } from '../../../../../src/proto/generated/raft.ts';
import { INTERNAL_PRINCIPAL } from '../../../../../src/store/auth/index.ts';
import { PendingProposals } from '../../../../../src/store/member/consensus/proposals.ts';
import { RaftLoop, type RaftLoopDeps } from '../../../../../src/store/member/consensus/raft-loop.ts';
import { RawNode } from '../../../../../src/store/raft/rawnode.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { config, confState, entries, message } from '../../raft/harness.ts';
import { TestStorage } from '../../raft/storage.ts';

const APPLY_MS = 0.5;

/** A follower of member 2 with a fast disk. `steps` records what it writes to its log and to the network, and applies. */
function follower() {
  const steps: string[] = [];
  const clock = new VirtualClock();
  const storage = new TestStorage();
  const proposals = new PendingProposals({ member: 1n, boot: 1 }, 7_000);
  const outbox: Message[] = [];
  const flush = () =>
    steps.push(...outbox.splice(0).map(({ type }) => `send ${enumName(MessageType, type)}`));
  let busyMs = 0;
  const loop = new RaftLoop({
    self: 1n,
    boot: 1,
    options: { heartbeatMs: 100, electionMs: 1_000 },
    requestTimeoutMs: 7_000,
    clock: {
      monotonicMs: () => clock.monotonicMs() + busyMs,
      wallMs: () => clock.wallMs(),
      schedule: (ms, run) => clock.schedule(ms, run),
      yield: () => clock.yield(),
    },
    raft: new RawNode(config({ storage, confState: confState(3) })),
    wal: { append: () => void steps.push('write'), saveSnapshot: async () => {} },
    logStorage: { start() {}, append: (written) => storage.append(written), applySnapshot() {} },
    retention: { release() {}, snapshotStarted() {} },
    store: { applied: { index: 0, term: 0 }, flushedIndex: 0, backpressure: () => undefined },
    applier: {
      apply({ index }) {
        busyMs += APPLY_MS;
        steps.push(`apply ${index}`);
        return { id: undefined };
      },
    },
    installer: { async install() {}, async removePrevious() {} },
    proposals,
    transport: {
      activeSince: () => 0,
      flush,
      // Like the real transport, this sends in a microtask unless it is flushed before.
      send(messages) {
        outbox.push(...messages);
        queueMicrotask(flush);
      },
    },
    headers: { complete: (response) => response },
    statistics: { received() {}, sent() {} },
    onFatalError: (error) => steps.push(String(error)),
  } satisfies RaftLoopDeps);
  const propose = () => {
    const kind = { $case: 'clusterVersion', value: { version: '1' } } as const;
    proposals.enqueue(proposals.register(kind, INTERNAL_PRINCIPAL, 0, clock));
  };
  return { loop, clock, steps, propose };
}

function committedEntries(count: number): Message {
  const terms = Array.from({ length: count }, () => 1);
  return message(MessageType.APP, 2, { entries: entries(1, ...terms), commit: count });
}

test("messages wait neither for a write that they don't depend on, nor until entries are applied", async () => {
  const { loop, clock, steps, propose } = follower();
  propose();
  loop.receive([committedEntries(2)]);
  await clock.advance(1);
  expect(steps).toEqual(['send PROP', 'write', 'send APP_RESP', 'apply 1', 'apply 2']);
});

test('a follower with a long backlog pauses, unless its own requests wait behind it', async () => {
  const [idle, serving] = [follower(), follower()];
  serving.propose();
  for (const { loop, clock } of [idle, serving]) {
    loop.receive([committedEntries(1_000)]);
    await clock.advance(5);
  }
  expect(idle.loop.appliedIndex).toBeLessThan(100);
  expect(serving.loop.appliedIndex).toBe(1_000);
});
