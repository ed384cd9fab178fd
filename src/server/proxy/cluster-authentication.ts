import { constants, type IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { etcdMessage } from '../../lib/index.js';
import { type Clock, type Timer, withTimeout } from '../../lib/io/index.js';
import { KVService, RangeRequest } from '../../proto/generated/etcd_rpc.js';
import { framed } from '../../proto/index.js';
import type { Authentication } from '../authorization/admin-group-gate.js';
import { Status } from '../grpc/status.js';
import type { Hops } from './headers.js';
import type { Connections } from './member-connections.js';

const POLL_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;
const REQUEST = RangeRequest.fromPartial({ key: Buffer.of(0), serializable: true, countOnly: true });

export interface ClusterAuthenticationPorts {
  readonly connections: Pick<Connections, 'ready'>;
  readonly hops: Hops;
  readonly clock: Clock;
}

/**
 * Whether a proxy's cluster has authentication enabled: whether it refuses a read without credentials that this proxy
 * sends. It is asked only while restricted clients are connected. If it doesn't respond, its last answer stays.
 */
export class ClusterAuthentication implements Authentication {
  isEnabled = false;
  readonly #ports: ClusterAuthenticationPorts;
  readonly #listeners: (() => void)[] = [];
  #clients = 0;
  #refreshing: Promise<void> | undefined;
  #poll: Timer | undefined;

  constructor(ports: ClusterAuthenticationPorts) {
    this.#ports = ports;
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
    const { clock } = this.#ports;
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

  /** Undefined if no member tells. */
  async #probe(): Promise<boolean | undefined> {
    const { connections, hops, clock } = this.#ports;
    const connection = await connections.ready();
    if (connection === undefined) return undefined;
    const { path, requestSerialize } = KVService.range;
    const call = connection.call({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      via: hops.next(undefined, '2.0'),
    });
    const timer = clock.schedule(PROBE_TIMEOUT_MS, () => call.close(constants.NGHTTP2_CANCEL));
    let outcome: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers'])
      call.on(event, (headers: IncomingHttpHeaders) => {
        outcome = headers;
      });
    call.on('error', () => {});
    call.resume().end(framed(requestSerialize(REQUEST)));
    await new Promise((closed) => call.on('close', closed));
    timer.cancel();
    if (outcome['grpc-status'] === String(Status.OK)) return false;
    return outcome['grpc-message'] === etcdMessage('userEmpty') ? true : undefined;
  }
}
