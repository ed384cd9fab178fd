import { toBytes } from '../../../src/lib/bytes.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import type { Event } from '../../../src/proto/generated/etcd_kv.ts';
import {
  WatchCreateRequest_FilterType as Filter,
  WatchCreateRequest,
  type WatchResponse,
} from '../../../src/proto/generated/etcd_rpc.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import { WatchCheck, type Watched } from '../check/watch-check.ts';
import type { World } from '../world.ts';
import { type Server, WatchConnection } from './watch-connection.ts';

const ALL_KEYS = { key: 'a', end: 'z' };
const RANGES = [ALL_KEYS, { key: 't', end: 'u' }, { key: 'r0', end: '' }, { key: 'l', end: 'm' }];
const FILTERS = { put: Filter.Noput, delete: Filter.Nodelete };
const MAX_WATCHERS = 3n;
/** The watch ID of a progress notification for all watchers of the stream. */
const ALL_WATCHERS = -1n;

/**
 * A client with several watchers on one stream, like Go's clientv3. It reconnects when the stream breaks and at random,
 * often to the member that lags most, and each watcher resumes after its last event or progress notification.
 */
export class WatchClient {
  readonly #world: World;
  readonly #name: string;
  readonly #prng: Prng;
  readonly #watchers = new Map<bigint, ClientWatcher>();
  #lastId = 0n;
  #connection: WatchConnection | undefined;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.#prng = world.fork();
  }

  /** Runs until the end of the run, including the liveness check. */
  async run(): Promise<void> {
    const world = this.#world;
    const prng = this.#prng;
    while (world.watchersRunning) {
      await sleep(world.clock, 20 + prng.float() * 400);
      const connection = this.#connection;
      // After the faults a working stream is kept, so that the liveness check notices a watcher that is stuck.
      if (connection === undefined || isUseless(connection) || (world.faulty && prng.chance(0.15)))
        this.#reconnect();
      else if (this.#watchers.size === 0 || (world.faulty && prng.chance(0.08))) this.#addWatcher(connection);
      else connection.request({ $case: 'progressRequest', value: {} });
    }
    this.#connection?.cancel();
  }

  /** Whether the client has received every event. */
  get complete(): boolean {
    return this.#watchers.size > 0 && [...this.#watchers.values()].every(({ isComplete }) => isComplete);
  }

  /** Replaces the oldest watcher if there are enough. */
  #addWatcher(connection: WatchConnection): void {
    const id = ++this.#lastId;
    const oldest = id - MAX_WATCHERS;
    if (this.#watchers.delete(oldest))
      connection.request({ $case: 'cancelRequest', value: { watchId: oldest } });
    const watcher = new ClientWatcher(this.#world, this.#prng, `${this.#name}.${id}`, id);
    this.#watchers.set(id, watcher);
    watcher.create(connection);
  }

  #reconnect(): void {
    this.#connection?.cancel();
    this.#connection = undefined;
    const server = this.#chooseServer();
    if (server === undefined) return;
    const connection = new WatchConnection(this.#world, this.#prng, server, (response, compactedRevision) => {
      const { watchId, created } = response;
      if (watchId !== ALL_WATCHERS)
        this.#watchers.get(watchId)?.receive(response, compactedRevision, connection);
      else if (created) throw new Error(`a watcher was rejected: ${response.cancelReason}`);
      else for (const watcher of this.#watchers.values()) watcher.progressNotified(response);
    });
    this.#connection = connection;
    for (const watcher of this.#watchers.values()) watcher.create(connection);
  }

  #chooseServer(): Server | undefined {
    const servers = this.#world.machines.flatMap((machine) => {
      const { process, member } = machine;
      return process === undefined || member === undefined ? [] : [{ machine, process, member }];
    });
    if (this.#prng.chance(0.4)) return servers.sort((a, b) => a.member.revision - b.member.revision)[0];
    return servers.length === 0 ? undefined : servers[this.#prng.below(servers.length)];
  }
}

/** Whether the stream is broken, or its member may never receive another revision. */
function isUseless({ isBroken, server: { machine } }: WatchConnection): boolean {
  return isBroken || machine.removed || machine.wiped;
}

/** One watcher with random options, over all streams of its client. It believes what it is told, like Go's. */
class ClientWatcher {
  readonly #world: World;
  readonly #watched: Watched;
  readonly #request: WatchCreateRequest;
  /** Where the watcher starts on the next stream; 0 means after that member's revision. */
  #nextRevision: number;
  /** Undefined until the watcher has been created for the first time. */
  #check: WatchCheck | undefined;
  /** Whether the current stream has confirmed the watcher. */
  #isCreated = false;
  #fragments: Event[] = [];

  constructor(world: World, prng: Prng, name: string, watchId: bigint) {
    this.#world = world;
    const { key, end } = RANGES[prng.below(RANGES.length)] ?? ALL_KEYS;
    const without = prng.chance(0.8) ? undefined : (['put', 'delete'] as const)[prng.below(2)];
    const prevKv = prng.chance(0.7);
    this.#watched = { name, key, end, without, prevKv };
    this.#request = WatchCreateRequest.fromPartial({
      watchId,
      key: toBytes(key),
      rangeEnd: toBytes(end),
      filters: without === undefined ? [] : [FILTERS[without]],
      prevKv,
      progressNotify: prng.chance(0.7),
      fragment: prng.chance(0.3),
    });
    // From now, from the past, or from the near future.
    this.#nextRevision = prng.chance(0.5) ? 0 : 1 + prng.below(world.history.model.head + 10);
  }

  get isComplete(): boolean {
    return this.#isCreated && this.#check?.isComplete === true;
  }

  create(connection: WatchConnection): void {
    const { name, key, end } = this.#watched;
    const startRevision = this.#nextRevision;
    this.#isCreated = false;
    this.#fragments = [];
    this.#world.trace.add(
      name,
      `watches [${key}, ${end}) at ${connection.server.machine.name} from ${startRevision}`,
    );
    connection.request({ $case: 'createRequest', value: { ...this.#request, startRevision } });
  }

  receive(response: WatchResponse, compactedRevision: number, connection: WatchConnection): void {
    if (response.created) this.#onCreated(response);
    else if (response.compactRevision !== 0) this.#onCompacted(response, connection);
    else if (response.events.length > 0) this.#onEvents(response, compactedRevision);
    else if (!response.canceled) this.progressNotified(response);
  }

  progressNotified({ header }: WatchResponse): void {
    if (!this.#isCreated) return;
    const revision = header?.revision ?? 0;
    this.#check?.progressNotified(revision);
    this.#nextRevision = revision + 1;
  }

  #onCreated({ header }: WatchResponse): void {
    const { violations, history } = this.#world;
    this.#isCreated = true;
    if (this.#nextRevision === 0) this.#nextRevision = (header?.revision ?? 0) + 1;
    this.#check ??= new WatchCheck(violations, history.model, this.#watched, this.#nextRevision);
  }

  #onEvents({ events, fragment }: WatchResponse, compactedRevision: number): void {
    this.#fragments.push(...events);
    if (fragment) return;
    const joined = this.#fragments.splice(0);
    this.#check?.delivered(joined, compactedRevision);
    this.#nextRevision = (joined.at(-1)?.kv?.modRevision ?? 0) + 1;
    this.#world.counters.watched += new Set(joined.map(({ kv }) => kv?.modRevision)).size;
  }

  /** The earlier history is gone, so the watcher continues with what is left. */
  #onCompacted({ watchId, compactRevision }: WatchResponse, connection: WatchConnection): void {
    this.#world.trace.add(this.#watched.name, `watch cancelled: compacted at ${compactRevision}`);
    this.#check?.compacted(compactRevision);
    this.#nextRevision = compactRevision;
    connection.request({ $case: 'cancelRequest', value: { watchId } });
    this.create(connection);
  }
}
