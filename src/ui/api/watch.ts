import type { ByteString, KeyRange } from '../../lib/index.js';
import type { WatchResponse } from '../../proto/generated/etcd_rpc.js';
import { fromBase64, toBase64 } from '../model/bytes.js';
import { CallError, CODE, type Json, post } from './gateway.js';

export interface KeyEvent {
  readonly key: ByteString;
  /** Undefined if the key was deleted. */
  readonly value: () => ByteString | undefined;
}

interface Line {
  readonly result?: Json<WatchResponse>;
  readonly error?: { readonly grpc_code: number; readonly message: string };
}

/** Yields the changes of all ranges from a revision on, as they arrive. Fails with a {@link CallError} when it ends. */
export async function* watch(
  ranges: readonly KeyRange[],
  revision: number,
  signal: AbortSignal,
): AsyncGenerator<readonly KeyEvent[], void> {
  const body = ranges.map(({ key, end }, id) =>
    JSON.stringify({
      create_request: {
        key: toBase64(key),
        range_end: toBase64(end),
        start_revision: revision,
        watch_id: id + 1,
      },
    }),
  );
  const response = await post('/watch', body.join(''), signal);
  if (response.body === null) return;
  for await (const line of linesOf(response.body)) {
    const { result, error } = JSON.parse(line) as Line;
    if (error !== undefined) throw new CallError(error.grpc_code, error.message);
    if (result?.canceled) throw new CallError(CODE.cancelled, result.cancel_reason ?? 'the watch has ended');
    const { events = [] } = result ?? {};
    yield events.map(({ type, kv }) => ({
      key: fromBase64(kv?.key),
      value: () => (type === 'DELETE' ? undefined : fromBase64(kv?.value)),
    }));
  }
}

async function* linesOf(stream: ReadableStream<Uint8Array<ArrayBuffer>>): AsyncGenerator<string, void> {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  // A line may be megabytes long, so its parts are joined only once.
  let parts: string[] = [];
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) throw new CallError(CODE.unavailable, 'the connection has ended');
      const lines = value.split('\n');
      parts.push(lines[0] ?? '');
      for (const next of lines.slice(1)) {
        yield parts.join('');
        parts = [next];
      }
    }
  } catch (error) {
    throw error instanceof CallError ? error : new CallError(CODE.unavailable, 'the connection was lost');
  }
}
