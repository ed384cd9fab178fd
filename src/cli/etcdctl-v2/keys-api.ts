import { posix } from 'node:path';
import { fieldsOf, parseJson } from '../../lib/text/index.js';
import type { ApiRequest, V2Client } from './client.js';
import { RequestError } from './errors.js';
import type { HttpResponse } from './http.js';

/** A key or a directory. */
export interface KeyNode {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly nodes?: readonly KeyNode[];
  readonly createdIndex?: number;
  readonly modifiedIndex?: number;
  readonly expiration?: string;
  /** Seconds. */
  readonly ttl?: number;
}

export interface KeysResponse {
  readonly action: string;
  readonly node: KeyNode;
  readonly prevNode?: KeyNode;
  /** The store's index when the server answered. */
  readonly index: number;
}

export interface KeysRequest extends Omit<ApiRequest, 'path'> {
  readonly key: string;
}

/** Sends a request of the keys API. Rejects with a {@link RequestError}, also if the server refuses it. */
export async function keysRequest(client: V2Client, request: KeysRequest): Promise<KeysResponse> {
  const response = await send(client, request);
  if (response.body === '') throw new RequestError('client: response body is empty');
  return decode(response);
}

/** Yields the changes to a key after an index (0 means now), until the signal aborts. */
export async function* changes(
  client: V2Client,
  { key, recursive, afterIndex }: { key: string; recursive: boolean; afterIndex: number },
  until: AbortSignal,
): AsyncGenerator<KeysResponse, void> {
  let waitIndex = afterIndex > 0 ? afterIndex + 1 : 0;
  while (!until.aborted) {
    const query = { wait: 'true', waitIndex: String(waitIndex), recursive: String(recursive) };
    const response = await send(client, { method: 'GET', key, query, until }).catch((error: unknown) => {
      if (until.aborted) return undefined;
      throw error;
    });
    if (response === undefined) return;
    // A server or a proxy may end a long request before anything has changed.
    if (response.body === '') continue;
    const change = decode(response);
    waitIndex = (change.node.modifiedIndex ?? 0) + 1;
    yield change;
  }
}

function send(client: V2Client, { key, ...request }: KeysRequest): Promise<HttpResponse> {
  return client.send({ ...request, path: `/v2/keys${posix.normalize(`/${key}`)}` });
}

function decode({ status, headers, body }: HttpResponse): KeysResponse {
  const parsed = fieldsOf(parseJson(body));
  if (status === 200 || status === 201) {
    // A server that sends JSON with these fields speaks the v2 API, so the remaining fields have their types.
    if (typeof parsed.action === 'string' && typeof parsed.node === 'object' && parsed.node !== null) {
      return { ...(parsed as Omit<KeysResponse, 'index'>), index: Number(headers['x-etcd-index'] ?? 0) };
    }
  } else if (typeof parsed.errorCode === 'number') {
    const { message, cause = '', index = 0 } = parsed;
    throw new RequestError(`${parsed.errorCode}: ${String(message)} (${String(cause)}) [${String(index)}]`);
  }
  throw new RequestError(
    'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint',
  );
}
