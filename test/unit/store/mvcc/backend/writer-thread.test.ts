import { MessageChannel, type Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import type { Slice } from '../../../../../src/store/mvcc/backend/sqlite/row-format.ts';
import type { SqliteWriter } from '../../../../../src/store/mvcc/backend/sqlite/writer.ts';
import { serveWriter, WriterThread } from '../../../../../src/store/mvcc/backend/sqlite/writer-thread.ts';

test('the writing thread keeps no memory of a slice that it has written', async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const written: { bytes: Uint8Array; length: number }[] = [];
  const write = ({ bytes }: Slice) => void written.push({ bytes, length: bytes.length });
  serveWriter(port2, { write } as SqliteWriter);
  const bytes = new Uint8Array(1_000);
  await new WriterThread(port1 as unknown as Worker, () => {}).call('write', { bytes, isLast: true }, [
    bytes.buffer,
  ]);
  expect(written.map(({ bytes, length }) => [length, bytes.length])).toEqual([[1_000, 0]]);
});
