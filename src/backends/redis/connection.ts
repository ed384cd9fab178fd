import {
  ConnectionTimeoutError,
  createClient,
  RESP_TYPES,
  SocketClosedUnexpectedlyError,
} from '@redis/client';
import type { TlsOptions } from '../../client/index.ts';
import { attempt, messageOf, systemCode } from '../../lib/index.ts';
import { unlessAborted } from '../../lib/io/index.ts';
import { bytesOf, byteText, withoutUserinfo } from '../../lib/text/index.ts';
import { ChangeSignal } from '../change-signal.ts';
import type { RelistOptions } from '../relisting.ts';
import type { SourceTiming } from '../source.ts';
import type { SrvSpec } from '../srv.ts';
import { nodeTlsOptions, type TlsFiles } from '../tls.ts';
import { ignoreRefusal, queryServerState, type ServerState } from './server-state.ts';

export interface RedisSpec extends RelistOptions {
  readonly type: 'redis';
  /** Each node is `host:port`, `host:port/DB`, the path of a socket, or a URL. They are tried in order. */
  readonly nodes: readonly string[];
  readonly srv?: SrvSpec;
  readonly username: string;
  readonly password: string;
  /** Separates the segments of a Redis key, like the slash in a path. */
  readonly separator: string;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
}

const CONNECT_TIMEOUT_MS = 5_000;
const PING_INTERVAL_MS = 5_000;
/** The number of keys whose last notification is remembered. */
const MAX_EVENTS = 10_000;
/** A connection that receives nothing for this long, in spite of the pings, is considered dead. */
const SOCKET_TIMEOUT_MS = 15_000;

/**
 * A connection to a Redis server, and a second one for its notifications. It doesn't reconnect; the caller opens a new
 * one.
 */
export class RedisConnection {
  readonly node: string;
  /** Signals that a subscribed key may have changed; fails when a connection is lost. */
  readonly changes = new ChangeSignal();
  /** The last notification for each of the keys that changed last, with the count of `changes` after it. */
  readonly #events = new Map<string, { readonly event: string; readonly count: number }>();
  readonly #client: RedisClient;
  /** The same connection, but replies are returned as raw bytes. */
  readonly #bytes: ReturnType<typeof withBinaryReplies>;
  readonly #database: number;
  #subscriber: Promise<RedisClient> | undefined;
  readonly #patterns = new Set<string>();

  private constructor(node: string, client: RedisClient, database: number) {
    this.node = node;
    this.#client = client;
    this.#bytes = withBinaryReplies(client);
    this.#database = database;
    this.#forwardErrors(client);
  }

  /** Rejects unless the server has all current keys. */
  static async open(
    node: string,
    spec: RedisSpec,
    tls: TlsOptions | undefined,
    signal: AbortSignal,
  ): Promise<RedisConnection> {
    const { target, database } = parseAddress(node, tls !== undefined);
    const client = createRedisClient(target, database, spec, tls);
    // An error event without a listener would crash the process.
    client.on('error', () => undefined);
    try {
      await orAborted(client.connect(), signal);
      const connection = new RedisConnection(withoutUserinfo(node), client, database);
      await orAborted(connection.state(), signal);
      return connection;
    } catch (error) {
      destroyClient(client);
      throw error;
    }
  }

  /** Rejects if the server may lack keys or changes. */
  state(): Promise<ServerState> {
    return queryServerState((...words) => this.#client.sendCommand([...words]));
  }

  /** Subscribes to the keyspace notifications for the patterns. Returns false if the server refuses that. */
  async subscribe(patterns: readonly string[]): Promise<boolean> {
    return (await this.#subscribe(patterns).then(() => true, ignoreRefusal)) ?? false;
  }

  async #subscribe(patterns: readonly string[]): Promise<void> {
    this.#subscriber ??= this.#openSubscriber();
    const subscriber = await this.#subscriber;
    for (const pattern of patterns) {
      if (this.#patterns.has(pattern)) continue;
      await subscriber.pSubscribe(`__keyspace@${this.#database}__:${pattern}`, (event, channel) =>
        this.#onEvent(channel.slice(channel.indexOf(':') + 1), event),
      );
      this.#patterns.add(pattern);
    }
  }

  /** Resolves when the notifications that the server has sent so far have arrived. */
  async receiveEvents(): Promise<void> {
    // A refusal is a reply too, and a lost connection is reported through `changes`.
    await (await this.#subscriber)?.ping().catch(() => undefined);
  }

  /** The last notification for a key, such as `del` or `expired`, if it came after `changes` had this count. */
  eventSince(count: number, name: string): string | undefined {
    const last = this.#events.get(name);
    return last !== undefined && last.count > count ? last.event : undefined;
  }

  /** Yields the matching names in batches; a name may occur more than once. */
  async *scan(pattern: string, count: number): AsyncGenerator<readonly string[]> {
    let cursor = '0';
    do {
      const reply = await this.#bytes.scan(cursor, { MATCH: pattern, COUNT: count });
      cursor = String(reply.cursor);
      if (reply.keys.length > 0) yield reply.keys.map(byteText);
    } while (cursor !== '0');
  }

  /** Reads strings, and hashes by field. Keys of other types, and deleted ones, are omitted. */
  async values(
    names: readonly string[],
    { isCluster }: ServerState,
  ): Promise<Map<string, string | ReadonlyMap<string, string>>> {
    const client = this.#client;
    const bytes = this.#bytes;
    // The client pipelines commands that are issued in the same iteration of the event loop.
    const types = await Promise.all(names.map((name) => client.type(bytesOf(name))));
    const strings = names.filter((_name, index) => types[index] === 'string');
    const hashes = names.filter((_name, index) => types[index] === 'hash');
    // In a cluster, one command can't read keys of different slots.
    const groups = isCluster || strings.length === 0 ? strings.map((name) => [name]) : [strings];
    const [texts, directories] = await Promise.all([
      Promise.all(groups.map((group) => bytes.mGet(group.map(bytesOf)))).then((replies) => replies.flat()),
      Promise.all(hashes.map((name) => bytes.hGetAll(bytesOf(name)).catch(ignoreWrongType))),
    ]);
    const values = new Map<string, string | ReadonlyMap<string, string>>();
    for (const [index, name] of strings.entries()) {
      const text = texts[index];
      if (text !== undefined && text !== null) values.set(name, byteText(text));
    }
    for (const [index, name] of hashes.entries()) {
      const fields = new Map<string, string>();
      for (const [field, text] of hashEntries(directories[index] ?? []))
        fields.set(byteText(field), byteText(text));
      values.set(name, fields);
    }
    return values;
  }

  destroy(): void {
    this.changes.fail(new Error('the connection was closed'));
    destroyClient(this.#client);
    this.#subscriber?.then(destroyClient, () => undefined);
  }

  #onEvent(name: string, event: string): void {
    this.changes.notify();
    this.#events.delete(name);
    this.#events.set(name, { event, count: this.changes.count });
    for (const oldest of this.#events.keys()) {
      if (this.#events.size <= MAX_EVENTS) break;
      this.#events.delete(oldest);
    }
  }

  async #openSubscriber(): Promise<RedisClient> {
    const subscriber = this.#client.duplicate();
    this.#forwardErrors(subscriber);
    await subscriber.connect();
    return subscriber;
  }

  #forwardErrors(client: RedisClient): void {
    client.on('error', (error: Error) => this.changes.fail(error));
    client.on('end', () => this.changes.fail(new Error('the connection was closed')));
  }
}

type RedisClient = ReturnType<typeof createRedisClient>;

function withBinaryReplies(client: RedisClient) {
  return client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer, [RESP_TYPES.MAP]: Array });
}

function createRedisClient(
  target: { readonly url: string } | { readonly path: string },
  database: number,
  { username, password, timing }: RedisSpec,
  tls: TlsOptions | undefined,
) {
  const socket = {
    connectTimeout: timing?.dialTimeoutMs ?? CONNECT_TIMEOUT_MS,
    socketTimeout: SOCKET_TIMEOUT_MS,
    reconnectStrategy: false,
  } as const;
  const isSecure = tls !== undefined || ('url' in target && target.url.startsWith('rediss:'));
  const secure = isSecure ? { tls: true as const, ...nodeTlsOptions(tls) } : {};
  return createClient({
    // Makes the replies independent of the server's version.
    RESP: 2,
    ...('url' in target
      ? { url: target.url, socket: { ...socket, ...secure } }
      : { socket: { ...socket, path: target.path } }),
    ...(username === '' ? {} : { username }),
    ...(password === '' ? {} : { password }),
    database,
    disableOfflineQueue: true,
    pingInterval: PING_INTERVAL_MS,
  });
}

/** Parses `host:port`, `host:port/DB`, `redis[s]://…` or the path of a socket. */
function parseAddress(node: string, secure: boolean) {
  if (node.startsWith('/')) return { target: { path: node }, database: 0 };
  const scheme = secure ? 'rediss' : 'redis';
  const url = new URL(/^rediss?:\/\//i.test(node) ? node : `${scheme}://${node}`);
  const database = Number(url.pathname.slice(1) || '0');
  if (!Number.isInteger(database)) throw new Error('expected host:port or host:port/DATABASE');
  url.pathname = '';
  return { target: { url: url.href }, database };
}

/** Yields the fields and values of an HGETALL reply, in which they alternate. */
function* hashEntries(flat: readonly Buffer[]): Generator<readonly [Buffer, Buffer]> {
  for (let index = 0; index + 1 < flat.length; index += 2)
    yield [flat[index] as Buffer, flat[index + 1] as Buffer];
}

/**
 * Whether an error of the client is one that a server causes while it starts: it has no socket file yet, a proxy in
 * front of it closes the connection, or it is loading its data.
 */
export function isStarting(error: unknown): boolean {
  return (
    systemCode(error) === 'ENOENT' ||
    error instanceof ConnectionTimeoutError ||
    error instanceof SocketClosedUnexpectedlyError ||
    /^(?:LOADING|MASTERDOWN) /.test(messageOf(error))
  );
}

/** A key may have been replaced by one of another type since its type was read. */
function ignoreWrongType(error: unknown): Buffer[] {
  if (error instanceof Error && error.message.startsWith('WRONGTYPE')) return [];
  throw error;
}

/** Settles like the task, but rejects as soon as the signal aborts. The caller then has to cancel the task. */
export async function orAborted<Result>(task: Promise<Result>, signal: AbortSignal): Promise<Result> {
  const result = await unlessAborted(task, signal);
  signal.throwIfAborted();
  return result as Result;
}

function destroyClient(client: RedisClient): void {
  // The connection may be closed already.
  attempt(() => client.destroy());
}
