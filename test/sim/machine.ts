import { ConfetdError, messageOf, systemCode } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/io/log.ts';
import type { InitialCluster } from '../../src/store/cluster/initial-cluster.ts';
import type { Member } from '../../src/store/member/member.ts';
import type { MemberOptions, StartMemberDeps } from '../../src/store/member/options.ts';
import { startMember } from '../../src/store/member/start.ts';
import { readApplied } from '../../src/store/mvcc/meta.ts';
import type { Prng } from '../../src/store/raft/prng.ts';
import { quickAuthProviders } from '../support/auth-providers.ts';
import { type SimBackend, SimBackends } from './backend.ts';
import { SimDisk } from './disk.ts';
import { Endpoint } from './network/endpoint.ts';
import { ProcessClock, type ProcessTime } from './process-clock.ts';
import type { World } from './world.ts';

export const HEARTBEAT_MS = 100;
export const ELECTION_MS = 1_000;
const MAX_REQUEST_BYTES = 1_572_864;
const QUOTA_BYTES = 2 ** 31;
const AUTO_COMPACTION_MS = 10_000;
const MAX_DISK_MS = 1;
/** Maximum number of rows of a long entry that are applied in one iteration of the event loop. */
const MAX_SLICE_ROWS = 4;
/** Approximate number of disk steps that a first start takes. */
const START_STEPS = 60;

/** Settings for all members of a run. */
export interface Tuning {
  readonly catchUpEntries: number;
  readonly walSegmentBytes: number;
  /** Maximum size of the log in memory. Older entries are read back from the WAL, or are gone. */
  readonly logMemoryBytes: number;
}

/** How the member of a machine joins the cluster. */
export interface Role {
  readonly cluster: InitialCluster;
  readonly clusterState: 'new' | 'existing';
}

export type Crash = 'process' | 'power';

/** The exit of a process. `reason` is set if the member halted on its own. */
export interface ProcessExit {
  readonly machine: Machine;
  readonly reason: ConfetdError | undefined;
}

/** Modifies a member's ports, for the planted bugs. */
export type PortsWrapper = (ports: StartMemberDeps, machine: Machine) => StartMemberDeps;

/**
 * A host with its disk, and the process on it, if one runs. The disk outlives processes; a new process has a new clock,
 * and sees what the previous one left on the disk.
 */
export class Machine {
  readonly name: string;
  readonly url: string;
  readonly #world: World;
  readonly #prng: Prng;
  readonly #time: ProcessTime;
  #full = false;
  #backends = new SimBackends();
  /** The databases opened by the current process: the live one, ones being received, and replaced ones. */
  #opened: SimBackend[] = [];
  #disk: SimDisk;
  #process: ProcessClock | undefined;
  #member: Member | undefined;
  /** The calls of clients that the current process is handling. */
  #calls = new Set<Promise<void>>();
  #isDraining = false;
  /** The cluster's revision when a member was first started on this disk. */
  #joinedAtRevision: number | undefined;
  role: Role;
  incarnation = 0;
  /** The disk has failed during this process, so the member may halt. */
  diskFailed = false;
  /** The member was removed from the cluster, or is about to be, so it may halt. */
  removed = false;
  /** A request to remove the member had no known outcome, so it may still take effect. */
  mayBeRemoved = false;
  /** The member's ID in the cluster, if it isn't the one derived from its URL. */
  memberId: bigint | undefined;
  /** The members that this one has admitted, with the IDs of their data directories. */
  readonly admittedPeers = new Map<bigint, bigint>();
  /** The machine has lost its disk, so it must not be admitted under its old ID. */
  wiped = false;

  constructor(world: World, name: string, role: Role, time: ProcessTime) {
    this.#world = world;
    this.name = name;
    this.url = urlOf(name);
    this.role = role;
    this.#prng = world.fork();
    this.#time = time;
    this.#disk = this.#newDisk();
  }

  #newDisk(): SimDisk {
    return new SimDisk(this.#prng, { clock: this.#world.clock, maxLatencyMs: MAX_DISK_MS });
  }

  get process(): ProcessClock | undefined {
    return this.#process;
  }

  get disk(): SimDisk {
    return this.#disk;
  }

  get alive(): boolean {
    return this.#process !== undefined;
  }

  /** The member, once it is serving. */
  get member(): Member | undefined {
    return this.#member;
  }

  /** Passes a client's call to the member. Returns false if the connection is refused. */
  accept(call: (member: Member) => Promise<void>): boolean {
    const [process, member, calls] = [this.#process, this.#member, this.#calls];
    if (process === undefined || member === undefined || this.#isDraining) return false;
    process.enter(() => {
      const handled = call(member).finally(() => calls.delete(handled));
      calls.add(handled);
    });
    return true;
  }

  /** The live database on the disk. */
  get backend(): SimBackend | undefined {
    const indexOf = (backend: SimBackend) => readApplied(backend).index;
    const open = this.#opened.filter(({ closed }) => !closed);
    return open.sort((a, b) => indexOf(a) - indexOf(b)).at(-1);
  }

  get id(): bigint {
    return this.memberId ?? this.role.cluster.self.id;
  }

  /** A second URL at which the machine can be reached. */
  get otherUrl(): string {
    return `${this.url}1`;
  }

  start(): void {
    if (this.alive) return;
    const process = new ProcessClock(this.#world.clock, this.#time);
    this.#process = process;
    this.#disk = this.#disk.crashProcess(process);
    this.#world.machinesByProcess.set(process, this);
    this.incarnation++;
    this.#joinedAtRevision ??= this.#world.history.model.head;
    this.diskFailed = this.#full;
    this.#trace(`starts (${this.role.clusterState}), incarnation ${this.incarnation}`);
    process.enter(() => this.#boot(process));
    const { faulty, profile } = this.#world;
    if (faulty && this.#prng.chance(profile.crashDuringStart))
      this.crashSoon(this.#prng.chance(0.7) ? 'process' : 'power', START_STEPS);
  }

  #boot(process: ProcessClock): void {
    const failed = (error: unknown) => {
      this.#onHalt(process, toHaltReason(error));
    };
    startMember(this.#options(), this.#world.wrapPorts(this.#ports(process, failed), this)).then(
      async (member) => {
        const isNew = !member.caughtUp;
        await member.ready();
        if (this.#process !== process) return;
        this.#serve(member);
        const { faulty, profile } = this.#world;
        if (isNew && faulty && profile.crashAfterCatchUp > 0 && this.#prng.chance(profile.crashAfterCatchUp))
          this.crashSoon('power', 1);
      },
      failed,
    );
  }

  #serve(member: Member): void {
    this.#member = member;
    this.#trace('serves');
    // Serializable reads and watches see this revision.
    if (member.revision < (this.#joinedAtRevision ?? 0)) {
      this.#world.violations.add(
        'a new member serves only after it has caught up',
        `${this.name} serves revision ${member.revision}, but joined at ${this.#joinedAtRevision}`,
      );
    }
  }

  #options(): MemberOptions {
    return {
      directory: '/data',
      ...this.role,
      peerUrlsGiven: true,
      peerListener: 'open',
      clusterToken: 'sim',
      peerUrls: [...this.role.cluster.self.peerUrls],
      clientUrls: [`${this.url}0`],
      forceNewCluster: false,
      strictReconfigCheck: true,
      heartbeatMs: HEARTBEAT_MS,
      hashCheckMs: 0,
      electionMs: ELECTION_MS,
      maxRequestBytes: MAX_REQUEST_BYTES,
      quotaBytes: QUOTA_BYTES,
      // Short enough to happen during all other events.
      autoCompaction: { mode: 'periodic', retentionMs: AUTO_COMPACTION_MS },
      catchUpEntries: this.#world.tuning.catchUpEntries,
      walSegmentBytes: this.#world.tuning.walSegmentBytes,
      // Small, so that each run has many partially applied entries, and different on each member, because it must not
      // matter.
      applySliceRows: 1 + ((this.incarnation + Number(this.name.slice(1))) % MAX_SLICE_ROWS),
    };
  }

  #ports(process: ProcessClock, halted: (reason: ConfetdError) => void): StartMemberDeps {
    const disk = this.#disk;
    const backends = this.#backends;
    const prng = this.#prng;
    const random = { uint32: () => prng.uint32(), float: () => prng.float() };
    return {
      disk,
      clock: process,
      random,
      authProviders: quickAuthProviders(process, random),
      log: this.#log(),
      openBackend: async (path) => {
        const backend = await backends.open(disk, path);
        this.#opened.push(backend);
        return backend;
      },
      importBackend: async (path, chunks) => {
        const backend = await backends.import(disk, path, chunks);
        this.#opened.push(backend);
        return backend;
      },
      removeBackend: (path) => disk.remove(path),
      network: new Endpoint(this.#world.network, process, this.name, [this.url, this.otherUrl]),
      halted,
      drainClients: async () => {
        this.#isDraining = true;
        await Promise.all(this.#calls);
      },
    };
  }

  #log(): Log {
    const write = (level: string) => (_fields: object, message: string) =>
      this.#trace(`${level}: ${message}`);
    return { debug() {}, info: write('info'), warn: write('warn'), error: write('error') };
  }

  #onHalt(process: ProcessClock, reason: ConfetdError): void {
    if (this.#process !== process) return;
    this.#trace(`halts: ${reason.code}: ${reason.message}`);
    this.#terminate();
    this.#disk = this.#disk.crashProcess();
    this.#world.ended({ machine: this, reason });
  }

  /** Simulates kill -9 or a power failure. */
  crash(kind: Crash): void {
    if (!this.alive) return;
    this.#trace(kind === 'power' ? 'loses power' : 'is killed');
    this.#terminate();
    this.#disk = kind === 'power' ? this.#disk.losePower() : this.#disk.crashProcess();
    this.#world.ended({ machine: this, reason: undefined });
  }

  /** Requests a graceful shutdown. */
  stop(): void {
    const process = this.#process;
    const member = this.#member;
    if (process === undefined || member === undefined) return;
    this.#trace('receives SIGTERM');
    process.enter(() => {
      const stopped = member.stepDown().then(() => member.stop());
      stopped.then(
        () => {
          if (this.#process === process) this.crash('process');
        },
        (error) => this.#onHalt(process, toHaltReason(error)),
      );
    });
  }

  /** Crashes the process at one of the next steps of its disk, which may or may not take effect. */
  crashSoon(kind: Crash, withinSteps: number): void {
    const process = this.#process;
    const step = this.#disk.steps + 1 + this.#prng.below(withinSteps);
    void this.#disk.crashAtStep(step).then(() => {
      if (this.#process === process) this.crash(kind);
    });
  }

  /** Limits the disk to `freeBytes` more than it has now, or removes the limit. */
  setFull(full: boolean, freeBytes: number): void {
    this.#full = full;
    if (full) this.diskFailed = true;
    this.#disk.setCapacity(full ? this.#disk.used + freeBytes : Number.POSITIVE_INFINITY);
  }

  /** Removes the disk and everything on it. The process starts again with an empty one. */
  wipe(): void {
    this.wiped = true;
    this.crash('power');
    this.#trace('loses its disk');
    this.reset();
  }

  /** Replaces the disk by an empty one. */
  reset(): void {
    this.crash('process');
    this.#disk = this.#newDisk();
    this.#backends = new SimBackends();
    this.admittedPeers.clear();
    this.#joinedAtRevision = undefined;
  }

  #terminate(): void {
    this.#process?.die();
    this.#process = undefined;
    this.#member = undefined;
    this.#opened = [];
    this.#calls = new Set();
    this.#isDraining = false;
  }

  #trace(event: string): void {
    this.#world.trace.add(this.name, event);
  }
}

function toHaltReason(error: unknown): ConfetdError {
  if (error instanceof ConfetdError) return error;
  // A failed start reports the disk's errors unchanged.
  return new ConfetdError(systemCode(error) === undefined ? 'internal' : 'disk', messageOf(error));
}

export function urlOf(name: string): string {
  return `http://${name}.sim:2380`;
}
