import { type Clock, sleep } from '../../lib/io/index.ts';
import type { ClusterClient } from './client.ts';

/** etcd ignores a request while the watcher is catching up. */
const RESPONSE_TIMEOUT_MS = 1_000;

export interface ProgressRequestsDeps {
  readonly client: Pick<ClusterClient, 'status'>;
  readonly clock: Clock;
  /** The endpoint and the member that have created the watcher. */
  readonly endpoint: string;
  readonly memberId: bigint | undefined;
  /** Sends a progress request on the watcher's stream. */
  readonly send: () => void;
}

/**
 * Asks one watcher for its revision, which costs the store the same for any number of keys. Not every server can be
 * asked: older versions of etcd respond ahead of pending events, so they get no request, and etcd's gRPC proxy never
 * responds, so nobody waits for a server that hasn't responded to the previous request.
 */
export class ProgressRequests {
  readonly #deps: ProgressRequestsDeps;
  #hasAskedForVersion = false;
  #isOrdered = false;
  #isResponding = false;
  /** Aborted by the next response. */
  #response = new AbortController();

  constructor(deps: ProgressRequestsDeps) {
    this.#deps = deps;
  }

  /** Resolves when the watcher has reported its progress, or isn't expected to. Never rejects. */
  async request(): Promise<void> {
    const { clock, send } = this.#deps;
    if (!this.#hasAskedForVersion) void this.#askForVersion();
    if (!this.#isOrdered) return;
    const responded = this.#response.signal;
    send();
    if (!this.#isResponding) return;
    await sleep(clock, RESPONSE_TIMEOUT_MS, responded);
    if (!responded.aborted) this.#isResponding = false;
  }

  /** Called after the watcher's progress has been recorded. */
  onResponse(): void {
    this.#isResponding = true;
    this.#response.abort();
    this.#response = new AbortController();
  }

  async #askForVersion(): Promise<void> {
    const { client, endpoint, memberId, send } = this.#deps;
    this.#hasAskedForVersion = true;
    // The user may lack the permission, and behind a load balancer, another member may respond.
    const status = await client.status(endpoint).catch(() => undefined);
    if (status?.header === undefined || status.header.memberId !== memberId) return;
    this.#isOrdered = ordersProgress(status.version);
    if (this.#isOrdered) send();
  }
}

/** Whether a version of etcd responds to a progress request only after all earlier events, as it does since 3.5.13. */
function ordersProgress(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return major > 3 || (major === 3 && (minor > 5 || (minor === 5 && patch >= 13)));
}
