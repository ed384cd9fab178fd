import { createHash } from 'node:crypto';
import { ConfetdError } from '../../../lib/index.js';
import { type Hello, SnapshotPart } from '../../../proto/generated/peer.js';
import type { Message } from '../../../proto/generated/raft.js';
import { EMPTY, MESSAGE_PREFIX_BYTES, WireType, writeMessagePrefix } from '../../../proto/index.js';

/** The field of a part that has its data. */
const DATA = 4;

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
): AsyncGenerator<SnapshotPart, void, undefined> {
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

function part(data: Buffer, digest: Buffer): SnapshotPart {
  return { hello: undefined, to: 0n, message: undefined, data, digest };
}

/**
 * A part as gRPC frames it, in pieces. Its data comes last and isn't copied: with a state of gigabytes, copies would cause
 * pauses of the garbage collector.
 */
export function framePart(part: SnapshotPart): readonly Buffer[] {
  const { data } = part;
  const writer = SnapshotPart.encode({ ...part, data: EMPTY });
  if (data.length > 0) writer.tag(DATA, WireType.LengthDelimited).uint32(data.length);
  const fields = writer.finish();
  const head = Buffer.alloc(MESSAGE_PREFIX_BYTES);
  writeMessagePrefix(head, fields.length + data.length);
  return data.length === 0 ? [head, fields] : [head, fields, data];
}

/**
 * The data of a snapshot's parts after the first, which has already been read. Throws `data_loss` if the parts end
 * without a digest, with a wrong one, or continue after it. The data is complete only when the iteration ends normally.
 */
export async function* snapshotChunks(
  parts: AsyncIterable<SnapshotPart>,
): AsyncGenerator<Buffer, void, undefined> {
  const hash = createHash('sha256');
  let digest: Buffer | undefined;
  for await (const { hello, message, data, digest: told } of parts) {
    if (digest !== undefined || hello !== undefined || message !== undefined) throw damaged('out of order');
    if (told.length > 0) {
      if (data.length > 0) throw damaged('out of order');
      digest = told;
    } else {
      hash.update(data);
      yield data;
    }
  }
  if (digest === undefined) throw damaged('cut off before its end');
  if (!hash.digest().equals(digest)) throw damaged("damaged in transit: its digest doesn't match");
}

function damaged(how: string): ConfetdError {
  return new ConfetdError('data_loss', `a snapshot from another member is ${how}; it will be sent again`);
}
