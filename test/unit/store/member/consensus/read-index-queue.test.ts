import { expect, test } from 'vitest';
import { MAX_READS, ReadIndexQueue } from '../../../../../src/store/member/consensus/read-index-queue.ts';

const TIMEOUT_MS = 7_000;
const RETRY_MS = 1_000;

/** A queue with a fake raft that responds on demand, and the result of each read. */
function started(hasLeader = () => true) {
  const contexts: Buffer[] = [];
  const reads = new ReadIndexQueue({
    member: 1n,
    boot: 1,
    timeoutMs: TIMEOUT_MS,
    retryMs: RETRY_MS,
    requestReadIndex: (context) => hasLeader() && contexts.push(context) > 0,
  });
  const results: string[] = [];
  const add = (name: string, nowMs: number): void => {
    reads.add(nowMs).then(
      () => results.push(`${name} ran`),
      (error: Error) => results.push(`${name}: ${error.message}`),
    );
  };
  /** Delivers raft's response to the newest request. */
  const confirm = (index: number): void => reads.confirm(contexts.at(-1) as Buffer, index);
  return { reads, contexts, results, add, confirm };
}

const flushPromises = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a read runs once its read index is applied', async () => {
  const { reads, results, add, confirm } = started();
  add('a', 0);
  reads.flush(0);
  confirm(5);
  reads.release(4);
  await flushPromises();
  expect(results).toEqual([]);
  reads.release(5);
  await flushPromises();
  expect(results).toEqual(['a ran']);
});

test.each([
  ['no leader is known', () => false, false],
  ['raft has not responded', () => true, false],
  ['its index is known, but apply is stalled', () => true, true],
])('a read fails at its deadline if %s', async (_, hasLeader, isConfirmed) => {
  const { reads, results, add, confirm } = started(hasLeader);
  add('a', 0);
  add('b', 1);
  reads.flush(1);
  if (isConfirmed) confirm(5);
  reads.expire(TIMEOUT_MS - 1);
  await flushPromises();
  expect(results).toEqual([]);
  reads.expire(TIMEOUT_MS);
  await flushPromises();
  expect(results).toEqual(['a: etcdserver: request timed out']);
  reads.expire(TIMEOUT_MS + 1);
  reads.release(5);
  await flushPromises();
  expect(results.slice(1)).toEqual(['b: etcdserver: request timed out']);
});

test('reads whose response was lost are retried, ahead of later ones', async () => {
  const { reads, contexts, results, add, confirm } = started();
  add('a', 0);
  reads.flush(0);
  reads.expire(RETRY_MS);
  add('b', RETRY_MS);
  reads.flush(RETRY_MS);
  expect(contexts).toHaveLength(2);
  // The late response to the first request is ignored.
  reads.confirm(contexts[0] as Buffer, 1);
  reads.release(1);
  await flushPromises();
  expect(results).toEqual([]);
  confirm(2);
  reads.release(2);
  await flushPromises();
  expect(results).toEqual(['a ran', 'b ran']);
});

test('a response to a request of an earlier boot is ignored', async () => {
  const { reads, contexts, results, add } = started();
  add('a', 0);
  reads.flush(0);
  const earlier = Buffer.from(contexts[0] as Buffer);
  earlier.writeUInt32BE(0, 8);
  reads.confirm(earlier, 1);
  reads.release(1);
  await flushPromises();
  expect(results).toEqual([]);
});

test("reads beyond the limit are rejected with etcd's error, whatever state the pending ones are in", async () => {
  const { reads, results, add, confirm } = started();
  const third = Math.floor(MAX_READS / 3);
  for (let at = 0; at < third; at++) add('first', 0);
  reads.flush(0);
  confirm(9);
  for (let at = 0; at < third; at++) add('second', 0);
  reads.flush(0);
  for (let at = 2 * third; at < MAX_READS; at++) add('third', 0);
  add('one more', 0);
  await flushPromises();
  expect(results).toEqual(['one more: etcdserver: too many requests']);
  reads.release(9);
  add('after release', 1);
  reads.failAll(new Error('stopped'));
  await flushPromises();
  expect(results.at(-1)).toBe('after release: stopped');
  expect(results).toHaveLength(1 + MAX_READS + 1);
});
