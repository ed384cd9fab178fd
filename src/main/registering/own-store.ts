import { Client } from '../../client/index.js';
import type { SlotPorts } from '../../fleet/index.js';
import { backoffMs, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import { NodeRandom } from '../../lib/node/index.js';
import type { SourceSpec } from '../../render/backends/index.js';
import { openTls } from '../../render/backends/index.js';
import type { MemberService } from '../../store/index.js';
import { clientKeys, memberKeys, ownPorts } from './own-keys.js';

/** Short enough that a lease can be renewed through another endpoint before it expires. */
const REQUEST_MS = 2_000;
/** Delays before a store that couldn't be opened is tried again. */
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;

export interface OwnStoreOptions {
  /** This process's own member, if it has one. */
  readonly member: MemberService | undefined;
  /** Otherwise, the store that the renderer reads. */
  readonly source: SourceSpec;
  readonly clock: Clock;
  readonly log: Log;
}

/** The store that the daemon's own keys are in: its registrations and reports. It is opened when it is first needed. */
export class OwnStore {
  readonly #options: OwnStoreOptions;
  readonly #random = new NodeRandom();
  readonly #stop = new AbortController();
  #opening: Promise<SlotPorts | undefined> | undefined;
  #client: Client | undefined;

  constructor(options: OwnStoreOptions) {
    this.#options = options;
  }

  /** The type of the renderer's source, if it isn't a store with etcd's API, so that nothing can be written there. */
  get unsuitable(): string | undefined {
    const { member, source } = this.#options;
    return member !== undefined || source.type === 'etcdv3' ? undefined : source.type;
  }

  /**
   * Opens the store, and tries again if that fails, for example because a certificate can't be read yet. Resolves with
   * undefined if there is none, or if it is closed before.
   */
  open(): Promise<SlotPorts | undefined> {
    this.#opening ??= this.#open();
    return this.#opening;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#opening;
    this.#client?.close();
  }

  async #open(): Promise<SlotPorts | undefined> {
    const { member, source, clock, log } = this.#options;
    const { signal } = this.#stop;
    if (member !== undefined) return ownPorts(memberKeys(member), clock);
    if (source.type !== 'etcdv3') return undefined;
    let told = '';
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const { endpoints, login, tls } = source;
        this.#client = new Client({
          endpoints,
          clock,
          random: this.#random,
          requestTimeoutMs: REQUEST_MS,
          ...(login === undefined ? {} : { login }),
          ...(tls === undefined ? {} : { tls: await openTls(tls, { clock, log }) }),
        });
        return ownPorts(clientKeys(this.#client, clock), clock);
      } catch (error) {
        const message = messageOf(error);
        if (message !== told)
          log.error({}, `the store for this host's own keys can't be opened: ${message}; trying again`);
        told = message;
        await sleep(
          clock,
          backoffMs(failures, { initialMs: FIRST_RETRY_MS, maxMs: MAX_RETRY_MS }, this.#random),
          signal,
        );
      }
    }
    return undefined;
  }
}
