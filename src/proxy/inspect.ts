import type { Readable } from 'node:stream';
import { MessageReader } from '../base/grpc-framing.js';

/** The request of a unary call: as received, and the message in it. */
export interface UnaryRequest {
  readonly raw: Buffer;
  readonly message: Buffer;
}

/** Reads the whole request. Rejects if it is too long, compressed or incomplete. */
export async function readRequest(stream: Readable, maxBytes: number): Promise<UnaryRequest> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new Error(`the request is longer than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  const raw = Buffer.concat(chunks);
  const [message] = new MessageReader(maxBytes).read(raw);
  if (message === undefined) throw new Error('the request is incomplete');
  return { raw, message };
}
