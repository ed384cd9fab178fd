import { posix } from 'node:path';
import * as v from 'valibot';
import type { HttpResponse } from '../../../lib/io/index.ts';
import { parseJson } from '../../../lib/text/index.ts';
import type { ApiRequest, V2Client } from './client.ts';
import { explanationOf, RequestError } from './errors.ts';

/** A key or a directory. The server omits empty fields. */
export interface KeyNode {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly nodes?: readonly KeyNode[];
  readonly createdIndex?: number;
  readonly modifiedIndex?: number;
  /** In RFC 3339. */
  readonly expiration?: string;
  /** In seconds. */
  readonly ttl?: number;
}

/** Nodes aren't validated in depth: a server that sends an action and a node speaks the v2 API. */
const Node = v.custom<KeyNode>((node) => typeof node === 'object' && node !== null);
const SuccessBody = v.object({ action: v.string(), node: Node, prevNode: v.nullish(Node) });

const ErrorBody = v.object({
  errorCode: v.number(),
  message: v.optional(v.unknown()),
  cause: v.optional(v.unknown(), ''),
  index: v.optional(v.unknown(), 0),
});

export interface KeysResponse extends Readonly<v.InferOutput<typeof SuccessBody>> {
  /** The store's index at the time of the response. */
  readonly index: number;
}

export interface KeysRequest extends Omit<ApiRequest, 'path'> {
  readonly key: string;
}

/** Sends a request of the keys API. Rejects with a {@link RequestError}, also for an error response. */
export async function keysRequest(client: V2Client, request: KeysRequest): Promise<KeysResponse> {
  const response = await send(client, request);
  if (response.text === '') throw new RequestError('client: response body is empty');
  return decode(response);
}

/** Yields the changes to a key after an index (0 means now), until the signal aborts. */
export async function* watchKey(
  client: V2Client,
  { key, recursive, afterIndex }: { key: string; recursive: boolean; afterIndex: number },
  signal: AbortSignal,
): AsyncGenerator<KeysResponse, void> {
  let waitIndex = afterIndex > 0 ? afterIndex + 1 : 0;
  while (!signal.aborted) {
    const query = { wait: 'true', waitIndex: String(waitIndex), recursive: String(recursive) };
    const response = await send(client, { method: 'GET', key, query, signal }).catch((error: unknown) => {
      if (signal.aborted) return undefined;
      throw error;
    });
    if (response === undefined) return;
    // A server or a proxy may close a long poll before anything has changed.
    if (response.text === '') continue;
    const change = decode(response);
    waitIndex = (change.node.modifiedIndex ?? 0) + 1;
    yield change;
  }
}

function send(client: V2Client, { key, ...request }: KeysRequest): Promise<HttpResponse> {
  return client.send({ ...request, path: `/v2/keys${posix.normalize(`/${key}`)}` });
}

function decode(response: HttpResponse): KeysResponse {
  const { status, headers, text } = response;
  const json = parseJson(text);
  if (status === 200 || status === 201) {
    const result = v.safeParse(SuccessBody, json);
    if (result.success) return { ...result.output, index: Number(headers['x-etcd-index'] ?? 0) };
  } else {
    const result = v.safeParse(ErrorBody, json);
    if (result.success) {
      const { errorCode, message, cause, index } = result.output;
      throw new RequestError(`${errorCode}: ${String(message)} (${String(cause)}) [${String(index)}]`, {
        concernsKey: true,
      });
    }
    // A server without the v2 API answers 404, for which scripts know etcdctl's message.
    if (status !== 404) throw new RequestError(explanationOf(response));
  }
  throw new RequestError(
    'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint',
  );
}
