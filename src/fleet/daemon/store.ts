import type { Client, WatchHandle } from '../../client/index.js';
import type { Backoff } from '../../lib/index.js';
import { backoffMs, ConfetdError, messageOf, prefixEnd, toBytes, utf8ToByteString } from '../../lib/index.js';
import type { Log, Timer } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import { NodeRandom } from '../../lib/node/index.js';
import { bytesOf, byteText } from '../../lib/text/index.js';
import { Event_EventType } from '../../proto/generated/etcd_kv.js';
import type { SourceSpec } from '../../render/backends/index.js';
import { openClusterClient } from '../../render/backends/index.js';
import { currentProcess, ProcessLeases } from '../registration/process-leases.js';
import type { KeysAndLeases } from '../registration/store.js';
import { remoteKeys } from '../registration/store.js';
import type { SlotDeps } from '../rollout/slot-coordinator.js';
import type { SlotStore } from '../rollout/slot-store.js';
import { slotStore } from '../rollout/slot-store.js';

/** Short enough that a lease can be renewed through another endpoint before it expires. */
const REQUEST_TIMEOUT_MS = 2_000;
const OPEN_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 30_000 };

/** The calls of etcd's API that registrations, reports and rollouts use. */
export type FleetKeys = KeysAndLeases & Pick<SlotStore, 'watch'>;

/** The member in this process. */
export interface LocalMember extends FleetKeys {
  /** The number of members in its cluster, as far as this member knows. */
  clusterSize(): Promise<number>;
  /** Calls the listener when that number may have changed. Returns a function that unsubscribes. */
  onClusterChange(listener: () => void): () => void;
}

export interface FleetStoreOptions {
  /** This process's own member, if it has one. */
  readonly member: LocalMember | undefined;
  /** The renderer's backend, which is used if there is no member. */
  readonly source: SourceSpec;
  readonly clock: Clock;
  readonly log: Log;
}

/** The store in which a daemon keeps its registrations, reports and rollout slots. It is opened on first use. */
export class FleetStore {
  readonly #options: FleetStoreOptions;
  readonly #random = new NodeRandom();
  readonly #abort = new AbortController();
  #opening: Promise<SlotDeps | undefined> | undefined;
  #client: Promise<Client> | undefined;

  constructor(options: FleetStoreOptions) {
    this.#options = options;
  }

  /** The name of the backend if it lacks etcd's API, so that nothing can be written to it; otherwise undefined. */
  get unsupportedBackend(): string | undefined {
    const { member, source } = this.#options;
    return member !== undefined || source.type === 'etcdv3' ? undefined : source.type;
  }

  /**
   * Opens the store, and retries with backoff if that fails, for example because a certificate can't be read yet. Resolves
   * with undefined if the backend is unsupported, or if `close` is called first.
   */
  open(): Promise<SlotDeps | undefined> {
    this.#opening ??= this.#open();
    return this.#opening;
  }

  /**
   * The daemon's only client of an external cluster, which the renderer uses too.
   * @throws `usage` if the backend's settings can't be used. The next call tries again.
   */
  async client(): Promise<Client> {
    const { source, clock, log } = this.#options;
    if (source.type !== 'etcdv3') throw new ConfetdError('internal', `${source.type} has no client for etcd`);
    this.#client ??= openClusterClient(source, { clock, random: this.#random, log }).catch(
      (error: unknown) => {
        this.#client = undefined;
        throw error;
      },
    );
    return await this.#client;
  }

  async close(): Promise<void> {
    this.#abort.abort();
    await this.#opening;
    (await this.#client?.catch(() => undefined))?.close();
  }

  async #open(): Promise<SlotDeps | undefined> {
    const { member, source, clock, log } = this.#options;
    const { signal } = this.#abort;
    if (member !== undefined) return slotDeps(member, clock);
    if (source.type !== 'etcdv3') return undefined;
    let lastMessage = '';
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const client = (await this.client()).withTimeout(REQUEST_TIMEOUT_MS);
        return slotDeps(clientKeys(client, clock), clock);
      } catch (error) {
        const message = messageOf(error);
        if (message !== lastMessage)
          log.error({}, `the store for this host's own keys can't be opened: ${message}; trying again`);
        lastMessage = message;
        await sleep(clock, backoffMs(failures, OPEN_BACKOFF, this.#random), signal);
      }
    }
    return undefined;
  }
}

/** Delay before a watch that the server has rejected is retried. */
const WATCH_RETRY_MS = 30_000;

/** A remote cluster as the fleet's store. */
export function clientKeys(client: Client, clock: Clock): FleetKeys {
  return {
    ...remoteKeys(client),
    watch(prefix, onPut) {
      const range = { key: bytesOf(prefix), rangeEnd: toBytes(prefixEnd(utf8ToByteString(prefix))) };
      let handle: WatchHandle | undefined;
      let timer: Timer | undefined;
      const watch = () => {
        handle = client.watch(
          { ...range, startRevision: 0 },
          {
            events({ events }) {
              for (const { type, kv } of events)
                if (type === Event_EventType.PUT && kv !== undefined)
                  onPut(byteText(kv.key), byteText(kv.value));
              return undefined;
            },
            ended: () => {
              timer = clock.schedule(WATCH_RETRY_MS, watch);
            },
          },
        );
      };
      watch();
      return {
        close: () => {
          timer?.cancel();
          handle?.close();
        },
      };
    },
  };
}

/** The dependencies of the slot coordinator. Registrations and reports use a subset of them. */
function slotDeps(keys: FleetKeys, clock: Clock): SlotDeps {
  const random = new NodeRandom();
  const leases = new ProcessLeases(currentProcess(), random.uint32());
  return { store: slotStore(keys), leases, clock, random };
}
