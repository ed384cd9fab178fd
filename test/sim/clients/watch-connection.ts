import { type WatchRequest, WatchResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import type { OpenStream, StreamCall, StreamHandler } from '../../../src/server/grpc/call.ts';
import { watchHandler } from '../../../src/server/grpc/services/watch/stream.ts';
import { DEFAULT_API_LIMITS, maxReceiveBytes } from '../../../src/server/methods/limits.ts';
import { createMethodTable } from '../../../src/server/methods/table.ts';
import { apiVersions } from '../../../src/server/methods/versions.ts';
import { ANONYMOUS_CALLER, type Caller } from '../../../src/store/auth/types.ts';
import type { Member } from '../../../src/store/member/member.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import { ELECTION_MS, type Machine } from '../machine.ts';
import type { ProcessClock } from '../process-clock.ts';
import type { World } from '../world.ts';

/** These are small, so that each run has progress notifications, backpressure and fragments. */
const PROGRESS_INTERVAL_MS = 150;
const WATCH_BUFFER_BYTES = 1_000;
const FRAGMENT_BYTES = 200;

const MAX_DELAY_MS = 3;
const MAX_STALL_MS = 300;
/** The number of responses that may arrive at once. */
const MAX_BURST = 8;

/** A member that is serving. */
export interface Server {
  readonly machine: Machine;
  readonly process: ProcessClock;
  readonly member: Member;
}

/** A response on its way to the client. */
interface InFlight {
  readonly bytes: Buffer;
  /** The member's compacted revision when it sent the response. */
  readonly compactedRevision: number;
}

const services = new WeakMap<Member, OpenStream<WatchRequest, Buffer>>();

/** The member's real Watch service, which all of its streams share. */
function watchService({ process: clock, member }: Server): OpenStream<WatchRequest, Buffer> {
  const known = services.get(member);
  if (known !== undefined) return known;
  const { Watch, headers, limits } = createMethodTable({
    member,
    clock,
    versions: apiVersions('3.6.17'),
    electionTimeoutMs: ELECTION_MS,
    limits: {
      watchBufferBytes: WATCH_BUFFER_BYTES,
      // The size of a fragment is this limit plus a fixed allowance.
      maxRequestBytes: FRAGMENT_BYTES - maxReceiveBytes({ ...DEFAULT_API_LIMITS, maxRequestBytes: 0 }),
    },
  });
  // The service logs only internal errors.
  const fail = (fields: object, message: string): never => {
    throw new Error(message, { cause: fields });
  };
  const log = { debug() {}, info() {}, warn: fail, error: fail };
  const service = watchHandler(
    Watch.watch,
    { headers, limits, clock, log },
    { progressIntervalMs: PROGRESS_INTERVAL_MS },
  );
  services.set(member, service);
  return service;
}

/** One Watch call. Messages keep their order, and responses take time, now and then so much that they pile up. */
export class WatchConnection implements StreamCall<Buffer> {
  readonly server: Server;
  readonly caller: Caller;
  unsentBytes = 0;
  readonly #world: World;
  readonly #prng: Prng;
  readonly #onResponse: (response: WatchResponse, compactedRevision: number) => void;
  readonly #toServer: ((handler: StreamHandler<WatchRequest>) => void)[] = [];
  readonly #toClient: InFlight[] = [];
  #handler: StreamHandler<WatchRequest> | undefined;
  #isEnded = false;

  constructor(
    world: World,
    prng: Prng,
    server: Server,
    onResponse: (response: WatchResponse, compactedRevision: number) => void,
  ) {
    this.#world = world;
    this.#prng = prng;
    this.server = server;
    this.#onResponse = onResponse;
    this.caller = { ...ANONYMOUS_CALLER, requiresLeader: prng.chance(0.3) };
  }

  /** Once the call is broken, responses that are still on their way are lost. */
  get isBroken(): boolean {
    return this.#isEnded || this.server.process.dead;
  }

  request(requestUnion: WatchRequest['requestUnion']): void {
    this.#callHandler((handler) => handler.onMessage({ requestUnion }));
  }

  cancel(): void {
    this.#isEnded = true;
    this.#callHandler((handler) => void handler.onCancel());
  }

  isBackpressured(): boolean {
    return false;
  }

  send(bytes: Buffer): void {
    this.unsentBytes += bytes.length;
    const compactedRevision = this.server.member.compactRevision;
    if (this.#toClient.push({ bytes, compactedRevision }) === 1) this.#scheduleDelivery();
  }

  end(): void {
    this.#isEnded = true;
  }

  /** The service pauses only to authenticate a client. */
  pause(): void {
    throw new Error('the simulator has no authentication');
  }

  resume(): void {}

  #callHandler(task: (handler: StreamHandler<WatchRequest>) => void): void {
    // A process that has just been resumed may run new events before queued ones, so the order is kept here.
    this.#toServer.push(task);
    this.server.process.enter(() => {
      this.#handler ??= watchService(this.server)(this);
      this.#toServer.shift()?.(this.#handler);
    });
  }

  #scheduleDelivery(): void {
    const maxMs = this.#prng.chance(0.05) ? MAX_STALL_MS : MAX_DELAY_MS;
    this.#world.clock.schedule(this.#prng.float() * maxMs, () => {
      if (this.isBroken) return;
      const arrived = this.#toClient.splice(0, 1 + this.#prng.below(MAX_BURST));
      if (this.#toClient.length > 0) this.#scheduleDelivery();
      for (const { bytes, compactedRevision } of arrived) {
        this.unsentBytes -= bytes.length;
        this.#onResponse(WatchResponse.decode(bytes), compactedRevision);
      }
      this.#callHandler((handler) => handler.onReady?.());
    });
  }
}
