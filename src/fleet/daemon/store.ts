import { openClusterClient, type SourceSpec } from '../../backends/index.ts';
import type { Client } from '../../client/index.ts';
import { type Backoff, backoffMs, ConfetdError, messageOf } from '../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../lib/io/index.ts';
import { NodeRandom } from '../../lib/node/index.ts';
import type { MemberListResponse } from '../../proto/generated/etcd_rpc.ts';
import { clientApi, type FleetApi } from '../api.ts';
import { currentProcess, ProcessLeases } from '../leases/process-leases.ts';
import { storeHasUsers, writingPrivateTexts } from '../private-writer.ts';
import type { QueueDeps } from '../queue/queue.ts';
import { Session } from '../queue/session.ts';

/** Short enough that a lease can be renewed through another endpoint before it expires. */
const REQUEST_TIMEOUT_MS = 2_000;
const OPEN_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 30_000 };

/** What the parts of the fleet run on. */
export interface FleetDeps extends QueueDeps {
  readonly leases: ProcessLeases;
}

/** The member in this process. */
export interface LocalMember extends FleetApi {
  /** The members of its cluster, as far as this member knows. The header has its own ID. */
  memberList(): Promise<MemberListResponse>;
  /** Whether authentication is enabled. */
  hasUsers(): Promise<boolean>;
  /** Calls the listener when the members may have changed. Returns a function that unsubscribes. */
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

/** What a host coordinates its hooks and its rollouts with. */
export interface CoordinationOptions extends Pick<FleetStoreOptions, 'clock' | 'log'> {
  /** Returns the name under which this host reports, or its `fleetHostName` if it doesn't report. */
  readonly name: () => string;
  readonly store: Pick<FleetStore, 'open' | 'members' | 'unsupportedBackend'>;
}

/** The store in which a daemon keeps its reports, hook locks and rollout slots. It is opened on first use. */
export class FleetStore {
  readonly #options: FleetStoreOptions;
  readonly #random = new NodeRandom();
  readonly #abort = new AbortController();
  #opening: Promise<FleetDeps | undefined> | undefined;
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
  open(): Promise<FleetDeps | undefined> {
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

  async members(): Promise<MemberListResponse['members']> {
    const { member } = this.#options;
    return (await (member === undefined ? (await this.client()).memberList(false) : member.memberList()))
      .members;
  }

  async close(): Promise<void> {
    this.#abort.abort();
    await (await this.#opening)?.session.close();
    (await this.#client?.catch(() => undefined))?.close();
  }

  async #open(): Promise<FleetDeps | undefined> {
    const { member, source, clock, log } = this.#options;
    const { signal } = this.#abort;
    if (member !== undefined) return this.#depsFor(member, () => member.hasUsers());
    if (source.type !== 'etcdv3') return undefined;
    let lastMessage = '';
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const client = (await this.client()).withTimeout(REQUEST_TIMEOUT_MS);
        return this.#depsFor(clientApi(client), () => storeHasUsers(client));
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

  #depsFor(store: FleetApi, hasUsers: () => Promise<boolean>): FleetDeps {
    const { clock, log } = this.#options;
    const random = new NodeRandom();
    const leases = new ProcessLeases(currentProcess(), random);
    const api = writingPrivateTexts({ api: store, hasUsers, leases, clock }, this.#abort.signal);
    const deps = { api, leases, clock, random, log };
    return { ...deps, session: new Session(deps) };
  }
}
