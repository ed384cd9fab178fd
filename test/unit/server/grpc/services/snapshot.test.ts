import { once } from 'node:events';
import { afterEach, expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { MaintenanceService, type SnapshotResponse } from '../../../../../src/proto/generated/etcd_rpc.ts';
import type { Snapshots } from '../../../../../src/store/snapshot/snapshots.ts';
import { Harness } from '../../harness.ts';

const { path, requestSerialize, responseDeserialize } = MaintenanceService.snapshot;
let harness: Harness | undefined;
afterEach(() => harness?.stop());

async function snapshotCall(snapshots: Pick<Snapshots, 'open'>) {
  harness = await Harness.start({ snapshots });
  return harness.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {});
}

test('the file arrives in blobs with the remaining size, even if the source reuses its buffer', async () => {
  const chunk = Buffer.alloc(300_000);
  let isClosed = false;
  const call = await snapshotCall({
    open: async () => ({
      bytes: 900_000,
      revision: 1,
      async *chunks() {
        for (const byte of [1, 2, 3]) yield chunk.fill(byte);
        chunk.fill(0);
      },
      close: () => {
        isClosed = true;
      },
    }),
  });
  const responses: SnapshotResponse[] = [];
  for await (const response of call) responses.push(response as SnapshotResponse);
  const all = Buffer.concat(responses.map(({ blob }) => blob));
  expect(all.equals(Buffer.concat([1, 2, 3].map((byte) => Buffer.alloc(300_000, byte))))).toBe(true);
  let remaining = 900_000;
  for (const { blob, remainingBytes } of responses) {
    remaining -= blob.length;
    expect(remainingBytes).toBe(remaining);
  }
  expect(isClosed).toBe(true);
});

test('cancelling the call stops reading, and closes the snapshot', async () => {
  let closed = (): void => {};
  const closing = new Promise<void>((resolve) => {
    closed = resolve;
  });
  const call = await snapshotCall({
    open: async () => ({
      bytes: Number.MAX_SAFE_INTEGER,
      revision: 1,
      async *chunks() {
        for (;;) yield Buffer.alloc(100_000);
      },
      close: () => closed(),
    }),
  });
  call.on('error', () => {});
  await once(call, 'data');
  call.cancel();
  await closing;
});

test('cancelling the call aborts the creation of the snapshot', async () => {
  let opened = (): void => {};
  const opening = new Promise<void>((resolve) => {
    opened = resolve;
  });
  let aborted: Promise<unknown> = Promise.resolve();
  const call = await snapshotCall({
    open: async (signal) => {
      aborted = once(signal, 'abort');
      opened();
      await aborted;
      throw new ConfetdError('cancelled', 'given up');
    },
  });
  call.on('error', () => {});
  await opening;
  call.cancel();
  await aborted;
});

test('a failure to open the snapshot reaches the client with its code and message', async () => {
  const call = await snapshotCall({
    open: async () => {
      throw new ConfetdError('resource_exhausted', 'try again');
    },
  });
  const [error] = await once(call, 'error');
  expect(error).toMatchObject({ code: 8, details: 'try again' });
});
