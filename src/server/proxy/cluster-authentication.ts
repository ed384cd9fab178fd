import { constants, type IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { etcdMessage } from '../../lib/index.js';
import { type Clock, type Timer, withTimeout } from '../../lib/io/index.js';
import { KVService, RangeRequest } from '../../proto/generated/etcd_rpc.js';
import { framed } from '../../proto/index.js';
import type { Authentication } from '../authorization/admin-group-gate.js';
import { Status } from '../grpc/status.js';
import type { LoopDetector } from './headers.js';
import type { ConnectionPool } from './member-connections.js';

const POLL_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;
const REQUEST = RangeRequest.fromPartial({ key: Buffer.of(0), serializable: true, countOnly: true });

export interface ClusterAuthenticationDeps {
  readonly connections: Pick<ConnectionPool, 'ready'>;
  readonly loopDetector: LoopDetector;
  readonly clock: Clock;
}

/**
 * Detects whether a proxy's cluster has authentication enabled, by probing whether it denies a read without
 * credentials. It polls only while local accounts outside the Unix group of --admin-group are connected.
 * If the cluster doesn't respond, the
 * last result stays.
 */
export class ClusterAuthentication implements Authentication {
  isEnabled = false;
  readonly #deps: ClusterAuthenticationDeps;
  readonly #listeners: (() => void)[] = [];
  #clients = 0;
  #refreshing: Promise<void> | undefined;
  #poll: Timer | undefined;

  constructor(deps: ClusterAuthenticationDeps) {
    this.#deps = deps;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  track(socket: Socket): Promise<void> {
    this.#clients++;
    socket.on('close', () => {
      if (--this.#clients === 0) this.#poll?.cancel();
    });
    return this.#refresh();
  }

  #refresh(): Promise<void> {
    const { clock } = this.#deps;
    this.#poll?.cancel();
    this.#refreshing ??= withTimeout(clock, PROBE_TIMEOUT_MS, this.#probe())
      .catch(() => undefined)
      .then((isEnabled) => {
        this.#refreshing = undefined;
        this.isEnabled = isEnabled ?? this.isEnabled;
        for (const listener of this.#listeners) listener();
        if (this.#clients > 0) this.#poll = clock.schedule(POLL_MS, () => void this.#refresh());
      });
    return this.#refreshing;
  }

  /** Resolves with undefined if no member gives a conclusive response. */
  async #probe(): Promise<boolean | undefined> {
    const { connections, loopDetector, clock } = this.#deps;
    const connection = await connections.ready();
    if (connection === undefined) return undefined;
    const { path, requestSerialize } = KVService.range;
    const call = connection.call({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      via: loopDetector.next(undefined, '2.0'),
    });
    const timer = clock.schedule(PROBE_TIMEOUT_MS, () => call.close(constants.NGHTTP2_CANCEL));
    let status: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers'])
      call.on(event, (headers: IncomingHttpHeaders) => {
        status = headers;
      });
    call.on('error', () => {});
    call.resume().end(framed(requestSerialize(REQUEST)));
    await new Promise((resolve) => call.on('close', resolve));
    timer.cancel();
    if (status['grpc-status'] === String(Status.OK)) return false;
    return status['grpc-message'] === etcdMessage('userEmpty') ? true : undefined;
  }
}
