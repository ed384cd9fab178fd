import { describe, expect, test } from 'vitest';
import { Progress } from '../../../../src/store/raft/progress.ts';

const LIMITS = { maxInflightMessages: 3, maxInflightBytes: 1000 };
const progress = (next = 6) => new Progress(2n, next, false, LIMITS);

function replicating(match: number): Progress {
  const follower = progress(match + 1);
  follower.acknowledge(match);
  follower.becomeReplicate();
  return follower;
}

describe('Progress', () => {
  test('probes with one message at a time', () => {
    const follower = progress();
    expect(follower.paused).toBe(false);
    follower.sent(8, 10, 0);
    expect([follower.paused, follower.next, follower.inflights.count]).toEqual([true, 6, 0]);
    expect(follower.acknowledge(8)).toBe(true);
    expect([follower.paused, follower.match, follower.next]).toEqual([false, 8, 9]);
  });

  test('replicates message after message without waiting', () => {
    const follower = replicating(5);
    follower.sent(7, 10, 0);
    follower.sent(9, 10, 0);
    expect([follower.next, follower.match, follower.inflights.count, follower.inflights.bytes]).toEqual([
      10, 5, 2, 20,
    ]);
  });

  test('an empty append does not count as in flight', () => {
    const follower = replicating(5);
    follower.sent(5, 0, 5);
    expect([follower.next, follower.inflights.count, follower.sentCommit]).toEqual([6, 0, 5]);
  });

  test('limits the sent commit index to the last entry sent', () => {
    const follower = replicating(5);
    follower.sent(7, 10, 100);
    expect(follower.sentCommit).toBe(7);
  });

  test('ignores stale acknowledgements', () => {
    const follower = replicating(5);
    expect(follower.acknowledge(5)).toBe(false);
    expect(follower.acknowledge(3)).toBe(false);
    expect([follower.match, follower.next]).toEqual([5, 6]);
  });

  test('returns to probing after its match index when an append is rejected', () => {
    const follower = replicating(5);
    follower.sent(9, 10, 9);
    expect(follower.decreaseTo(9, 6)).toBe(true);
    expect([follower.state, follower.next, follower.sentCommit, follower.inflights.count]).toEqual([
      'probe',
      6,
      5,
      0,
    ]);
  });

  test('ignores stale rejections', () => {
    expect(replicating(5).decreaseTo(5, 3)).toBe(false);
    expect(progress(6).decreaseTo(3, 2)).toBe(false);
  });

  test('a probe follows the hint, not below the first entry and not at or below the match', () => {
    const hinted = progress(10);
    expect(hinted.decreaseTo(9, 3)).toBe(true);
    expect(hinted.next).toBe(4);
    const high = progress(10);
    high.decreaseTo(9, 50);
    expect(high.next).toBe(9);
    const empty = progress(1);
    empty.decreaseTo(0, 0);
    expect(empty.next).toBe(1);
  });

  test('sends nothing while a snapshot is on its way, and then what follows it', () => {
    const follower = progress();
    follower.becomeSnapshot(20);
    expect([follower.paused, follower.pendingSnapshot]).toEqual([true, 20]);
    expect(follower.decreaseTo(5, 0)).toBe(false);
    follower.becomeProbe();
    expect([follower.paused, follower.next, follower.pendingSnapshot]).toEqual([false, 21, 0]);
  });

  test('restarts from the match index after a failed snapshot', () => {
    const follower = progress();
    follower.becomeSnapshot(20);
    follower.snapshotFailed();
    expect([follower.state, follower.next, follower.sentCommit]).toEqual(['probe', 1, 0]);
  });
});
