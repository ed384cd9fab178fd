import { type ByteString, codeOfStatus, type KeyRange } from '../../lib/index.ts';
import type { WatchResponse } from '../../proto/generated/etcd_rpc.ts';
import { fromBase64, toBase64 } from './bytes.ts';
import { type GatewayJson, post, RpcError } from './gateway.ts';
import { type KeyValue, toKeyValue } from './kv.ts';

export interface KeyEvent {
  readonly key: ByteString;
  /** Decodes the key's new version on demand, because most events aren't displayed. Returns undefined for a deletion. */
  readonly pair: () => KeyValue | undefined;
}

interface StreamMessage {
  readonly result?: GatewayJson<WatchResponse>;
  readonly error?: { readonly grpc_code: number; readonly message: string };
}

/**
 * Watches the ranges from a revision on, and yields the events of each response.
 *
 * @throws {RpcError} When the watch is cancelled or its connection is closed.
 */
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
  for await (const line of readLines(response.body)) {
    const { result, error } = JSON.parse(line) as StreamMessage;
    if (error !== undefined) throw new RpcError(codeOfStatus(error.grpc_code), error.message);
    if (result?.canceled)
      throw new RpcError('cancelled', result.cancel_reason ?? 'the revision has been compacted');
    const { events = [] } = result ?? {};
    yield events.map(({ type, kv }) => ({
      key: fromBase64(kv?.key),
      pair: () => (type === 'DELETE' ? undefined : toKeyValue(kv ?? {})),
    }));
  }
}

async function* readLines(stream: ReadableStream<Uint8Array<ArrayBuffer>>): AsyncGenerator<string, void> {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  // A line may be megabytes long, so its parts are joined only once.
  let parts: string[] = [];
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) throw new RpcError('unavailable', 'the connection was closed');
      const lines = value.split('\n');
      parts.push(lines[0] ?? '');
      for (const next of lines.slice(1)) {
        yield parts.join('');
        parts = [next];
      }
    }
  } catch (error) {
    throw error instanceof RpcError ? error : new RpcError('unavailable', 'the connection was lost');
  }
}
