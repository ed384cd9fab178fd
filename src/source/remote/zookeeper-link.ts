import zookeeper, { type Client, type Exception } from 'node-zookeeper-client';
import { ConfetdError } from '../../base/errors.js';
import { byteText } from '../../base/text/byte-text.js';
import { type Clock, type Timer, within } from '../../io/clock.js';
import { ChangeSignal, orAborted } from './signals.js';

const CONNECT_TIMEOUT_MS = 5_000;
const SESSION_TIMEOUT_MS = 10_000;
/**
 * Interval between heartbeats, and the time within which each must be answered; the library itself never gives up on a
 * silent server.
 */
const HEARTBEAT_MS = 5_000;
const SILENCE_MS = 10_000;

export interface ZookeeperNode {
  readonly path: string;
  readonly children: readonly string[];
  readonly value: string;
}

/**
 * One session. It doesn't reconnect: after a lost connection a new link is opened, because watches may have missed
 * changes.
 */
export class ZookeeperLink {
  readonly where: string;
  /** Signals that a watched node may have changed; fails when the session is lost. */
  readonly changes = new ChangeSignal();
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #watch = (): void => this.changes.tell();
  #heartbeat: Timer | undefined;

  private constructor(where: string, client: Client, clock: Clock) {
    this.where = where;
    this.#client = client;
    this.#clock = clock;
    this.#beat();
    for (const event of ['disconnected', 'expired', 'authenticationFailed'] as const) {
      client.once(event, () => this.changes.fail(new Error(`the session was lost (${event})`)));
    }
  }

  /** `servers` is `host:port,host:port`, optionally followed by a directory, as in ZooKeeper's own tools. */
  static async open(
    servers: string,
    clock: Clock,
    signal: AbortSignal,
    dialTimeoutMs = CONNECT_TIMEOUT_MS,
  ): Promise<ZookeeperLink> {
    const client = zookeeper.createClient(servers, { sessionTimeout: SESSION_TIMEOUT_MS, retries: 0 });
    const connected = new Promise<true>((resolve, reject) => {
      client.once('connected', () => resolve(true));
      client.once('authenticationFailed', () => reject(new Error('the login was refused')));
    });
    client.connect();
    try {
      if ((await within(clock, dialTimeoutMs, orAborted(connected, signal))) === undefined) {
        const why = `no connection within ${dialTimeoutMs / 1000} s: start it, or name another with --node`;
        throw new ConfetdError('unavailable', why);
      }
    } catch (error) {
      client.close();
      throw error;
    }
    return new ZookeeperLink(servers, client, clock);
  }

  /**
   * Returns undefined if there is no such node. The watch is set in any case, because the node may be created later.
   */
  async node(path: string, watch: boolean): Promise<ZookeeperNode | undefined> {
    const client = this.#client;
    const children = await optional<string[]>((done) =>
      watch ? client.getChildren(path, this.#watch, done) : client.getChildren(path, done),
    );
    if (children === undefined) {
      if (!watch) return undefined;
      const made = await optional<object | null>((done) => client.exists(path, this.#watch, done));
      // The node was created between the two requests, so its children must be requested again.
      return made === undefined || made === null ? undefined : this.node(path, watch);
    }
    if (children.length > 0) return { path, children, value: '' };
    const data = await optional<Buffer | null>((done) =>
      watch ? client.getData(path, this.#watch, done) : client.getData(path, done),
    );
    // The node was deleted between the two requests; the watch on its children reports that.
    return data === undefined ? undefined : { path, children, value: byteText(data ?? []) };
  }

  #beat(): void {
    this.#heartbeat = this.#clock.schedule(HEARTBEAT_MS, () => {
      this.#heartbeat = this.#clock.schedule(SILENCE_MS, () => {
        this.changes.fail(new Error(`no response for ${SILENCE_MS / 1000} s`));
      });
      this.#client.exists('/', () => {
        this.#heartbeat?.cancel();
        if (this.changes.failure === undefined) this.#beat();
      });
    });
  }

  destroy(): void {
    this.#heartbeat?.cancel();
    this.changes.fail(new Error('the session was closed'));
    this.#client.close();
  }
}

type Done<Result> = (error: Error | Exception | null, result: Result) => void;

/** Resolves with undefined if there is no such node. */
function optional<Result>(ask: (done: Done<Result>) => void): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    ask((error, result) => {
      if (error === null || error === undefined) resolve(result);
      else if ('code' in error && error.code === zookeeper.Exception.NO_NODE) resolve(undefined);
      else reject(error instanceof Error ? error : new Error(String(error)));
    });
  });
}
