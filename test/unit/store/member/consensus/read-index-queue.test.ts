import { expect, test } from 'vitest';
import { MAX_READS, Reads } from '../../../../../src/store/member/consensus/read-index-queue.js';

const TIMEOUT_MS = 7_000;
const ASK_AGAIN_MS = 1_000;

/** Reads over a raft that answers when told to, and what became of each. */
function started(hasLeader = () => true) {
  const asked: Buffer[] = [];
  const reads = new Reads({
    member: 1n,
    boot: 1,
    timeoutMs: TIMEOUT_MS,
    askAgainMs: ASK_AGAIN_MS,
    ask: (context) => hasLeader() && asked.push(context) > 0,
  });
  const ends: string[] = [];
  const add = (name: string, nowMs: number): void => {
    reads.add(nowMs).then(
      () => ends.push(`${name} ran`),
      (error: Error) => ends.push(`${name}: ${error.message}`),
    );
  };
  /** Raft's answer to the newest question. */
  const answer = (index: number): void => reads.answered(asked.at(-1) as Buffer, index);
  return { reads, asked, ends, add, answer };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a read runs once the index that raft answers is applied', async () => {
  const { reads, ends, add, answer } = started();
  add('a', 0);
  reads.ask(0);
  answer(5);
  reads.release(4);
  await settled();
  expect(ends).toEqual([]);
  reads.release(5);
  await settled();
  expect(ends).toEqual(['a ran']);
});

test.each([
  ['no leader is known', () => false, false],
  ['raft has not answered', () => true, false],
  ['its index is known, but apply stands still', () => true, true],
])('a read fails at its deadline where %s', async (_, hasLeader, answered) => {
  const { reads, ends, add, answer } = started(hasLeader);
  add('a', 0);
  add('b', 1);
  reads.ask(1);
  if (answered) answer(5);
  reads.expire(TIMEOUT_MS - 1);
  await settled();
  expect(ends).toEqual([]);
  reads.expire(TIMEOUT_MS);
  await settled();
  expect(ends).toEqual(['a: etcdserver: request timed out']);
  reads.expire(TIMEOUT_MS + 1);
  reads.release(5);
  await settled();
  expect(ends.slice(1)).toEqual(['b: etcdserver: request timed out']);
});

test('reads whose answer was lost ask again, before those that came later', async () => {
  const { reads, asked, ends, add, answer } = started();
  add('a', 0);
  reads.ask(0);
  reads.expire(ASK_AGAIN_MS);
  add('b', ASK_AGAIN_MS);
  reads.ask(ASK_AGAIN_MS);
  expect(asked).toHaveLength(2);
  // The late answer to the first question counts for nobody.
  reads.answered(asked[0] as Buffer, 1);
  reads.release(1);
  await settled();
  expect(ends).toEqual([]);
  answer(2);
  reads.release(2);
  await settled();
  expect(ends).toEqual(['a ran', 'b ran']);
});

test('the answer to a question of an earlier life of the member counts for nobody', async () => {
  const { reads, asked, ends, add } = started();
  add('a', 0);
  reads.ask(0);
  const earlier = Buffer.from(asked[0] as Buffer);
  earlier.writeUInt32BE(0, 8);
  reads.answered(earlier, 1);
  reads.release(1);
  await settled();
  expect(ends).toEqual([]);
});

test('beyond so many that wait, in whatever state, more are refused as etcd does', async () => {
  const { reads, ends, add, answer } = started();
  const third = Math.floor(MAX_READS / 3);
  for (let at = 0; at < third; at++) add('first', 0);
  reads.ask(0);
  answer(9);
  for (let at = 0; at < third; at++) add('second', 0);
  reads.ask(0);
  for (let at = 2 * third; at < MAX_READS; at++) add('third', 0);
  add('one more', 0);
  await settled();
  expect(ends).toEqual(['one more: etcdserver: too many requests']);
  reads.release(9);
  add('with room again', 1);
  reads.failAll(new Error('stopped'));
  await settled();
  expect(ends.at(-1)).toBe('with room again: stopped');
  expect(ends).toHaveLength(1 + MAX_READS + 1);
});
