import { createHash } from 'node:crypto';
import { ConfetdError } from '../../../lib/index.ts';
import { type Hello, SnapshotChunk } from '../../../proto/generated/peer.ts';
import type { Message } from '../../../proto/generated/raft.ts';
import { EMPTY, MESSAGE_PREFIX_BYTES, WireType, writeMessagePrefix } from '../../../proto/index.ts';

/** Field number of SnapshotChunk.data. */
const DATA_FIELD = 4;

/** The first part's contents: sender, receiver and the SNAP message that the state belongs to. */
export interface SnapshotHead {
  readonly hello: Hello;
  readonly to: bigint;
  readonly message: Message;
}

/** The parts of a snapshot stream: the head, data in parts of at most `partBytes`, and the digest of all data. */
export async function* snapshotParts(
  { hello, to, message }: SnapshotHead,
  chunks: AsyncIterable<Buffer>,
  partBytes: number,
): AsyncGenerator<SnapshotChunk, void, undefined> {
  yield { hello, to, message, data: EMPTY, digest: EMPTY };
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += partBytes) {
      const data = chunk.subarray(at, at + partBytes);
      hash.update(data);
      yield part(data, EMPTY);
    }
  }
  yield part(EMPTY, hash.digest());
}

function part(data: Buffer, digest: Buffer): SnapshotChunk {
  return { hello: undefined, to: 0n, message: undefined, data, digest };
}

/**
 * Encodes a part as a gRPC frame in several buffers. The data comes last and isn't copied: with gigabytes of state,
 * copies would cause garbage collection pauses.
 */
export function framePart(part: SnapshotChunk): readonly Buffer[] {
  const { data } = part;
  const writer = SnapshotChunk.encode({ ...part, data: EMPTY });
  if (data.length > 0) writer.tag(DATA_FIELD, WireType.LengthDelimited).uint32(data.length);
  const fields = writer.finish();
  const head = Buffer.alloc(MESSAGE_PREFIX_BYTES);
  writeMessagePrefix(head, fields.length + data.length);
  return data.length === 0 ? [head, fields] : [head, fields, data];
}

/**
 * Yields the data of a snapshot's parts after the first, which has already been read. The data is complete and verified
 * only when the iteration ends normally.
 * @throws `data_loss` if the parts end without a digest or with a wrong one, or continue after it.
 */
export async function* snapshotChunks(
  parts: AsyncIterable<SnapshotChunk>,
): AsyncGenerator<Buffer, void, undefined> {
  const hash = createHash('sha256');
  let digest: Buffer | undefined;
  for await (const { hello, message, data, digest: sentDigest } of parts) {
    if (digest !== undefined || hello !== undefined || message !== undefined)
      throw damagedError('out of order');
    if (sentDigest.length > 0) {
      if (data.length > 0) throw damagedError('out of order');
      digest = sentDigest;
    } else {
      hash.update(data);
      yield data;
    }
  }
  if (digest === undefined) throw damagedError('truncated');
  if (!hash.digest().equals(digest)) throw damagedError("damaged in transit: its digest doesn't match");
}

function damagedError(description: string): ConfetdError {
  return new ConfetdError(
    'data_loss',
    `a snapshot from another member is ${description}; it will be sent again`,
  );
}
