import type { Hello } from '../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../src/proto/generated/raft.ts';
import type { StartMemberDeps } from '../../src/store/member/options.ts';
import { Prng } from '../../src/store/raft/prng.ts';
import { HistoryCheck } from './check/history-check.ts';
import { LeaseCheck, MAX_RATE } from './check/lease-check.ts';
import { LogCheck } from './check/log-check.ts';
import type { Operation } from './check/operation.ts';
import { Violations } from './check/violations.ts';
import { VirtualClock } from './clock.ts';
import { bootstrapRole } from './cluster.ts';
import { Machine, type PortsWrapper, type ProcessExit, type Tuning } from './machine.ts';
import type { Endpoint } from './network/endpoint.ts';
import { SimNetwork } from './network/network.ts';
import type { Observer } from './observe.ts';
import type { ProcessClock } from './process-clock.ts';
import { type Profile, profileNamed, randomProfile } from './profiles.ts';
import { Trace } from './trace.ts';

export interface WorldOptions {
  /** The name of the profile, overriding the one that the seed selects. */
  readonly profile?: string | undefined;
  readonly print?: ((line: string) => void) | undefined;
  readonly wrapPorts?: PortsWrapper | undefined;
}

/** Counts what happened in a run, for the summary. */
class Counters {
  crashes = 0;
  /** Members that halted on their own. */
  halts = 0;
  installs = 0;
  /** Revisions delivered to watchers. */
  watched = 0;
  readonly outcomes = { ok: 0, rejected: 0, unreachable: 0, unknown: 0 };
  readonly faults: Record<string, number> = {};
}

/** All objects of one run, determined by the seed. */
export class World {
  readonly clock = new VirtualClock();
  readonly #prng: Prng;
  readonly trace: Trace;
  readonly violations: Violations;
  readonly counters = new Counters();
  readonly profile: Profile;
  readonly network: SimNetwork;
  readonly history: HistoryCheck;
  readonly leases: LeaseCheck;
  readonly log: LogCheck;
  readonly operations: Operation[] = [];
  readonly #wrapPorts: PortsWrapper | undefined;
  /** The machines whose members belong, or should belong, to the cluster. */
  #machines: Machine[] = [];
  readonly machinesByProcess = new Map<ProcessClock, Machine>();
  #machineCount = 0;
  #logicalTime = 0;
  #leader: Machine | undefined;
  /** Whether faults still happen. */
  faulty = true;
  /** Whether clients continue to send requests. */
  clientsRunning = true;
  watchersRunning = true;

  constructor(seed: number, options: WorldOptions = {}) {
    this.#prng = new Prng(seed);
    this.trace = new Trace(this.clock, { print: options.print });
    this.violations = new Violations(this.trace);
    const selected = randomProfile(this.#prng);
    this.profile = options.profile === undefined ? selected : profileNamed(options.profile);
    this.#wrapPorts = options.wrapPorts;
    this.history = new HistoryCheck(this.violations);
    this.leases = new LeaseCheck(this.clock, this.violations, this.history.model);
    this.log = new LogCheck({
      violations: this.violations,
      revoked: (lease, index) => this.leases.revoked(lease, index),
    });
    this.network = new SimNetwork({
      clock: this.clock,
      prng: this.fork(),
      trace: this.trace,
      sent: (by, message) => this.#onSent(by, message),
      admitted: (by, hello) => this.#onAdmitted(by, hello),
    });
    const names = Array.from({ length: this.profile.members }, (_, at) => `m${at + 1}`);
    this.#machines = names.map(() => this.newMachine());
    for (const machine of this.#machines) machine.role = bootstrapRole(machine.name, names);
    this.trace.add('sim', `seed ${seed}, profile ${this.profile.name}`);
  }

  get tuning(): Tuning {
    return this.profile.tuning;
  }

  get machines(): readonly Machine[] {
    return this.#machines;
  }

  /** The last machine seen as leader. */
  get leader(): Machine | undefined {
    return this.#leader;
  }

  /** A separate generator for each part, so that one that draws more numbers doesn't change the others'. */
  fork(): Prng {
    return new Prng(this.#prng.uint32());
  }

  /** Returns the next logical timestamp, which orders the calls and returns of all clients. */
  nextTimestamp(): number {
    return ++this.#logicalTime;
  }

  record({
    machine,
    ...call
  }: { machine: Machine } & Pick<Operation, 'client' | 'tag' | 'request'>): Operation {
    const operation: Operation = {
      ...call,
      machine: machine.name,
      incarnation: machine.incarnation,
      called: this.nextTimestamp(),
      calledMs: this.clock.monotonicMs(),
      returned: Number.POSITIVE_INFINITY,
      response: undefined,
      rejected: undefined,
    };
    this.operations.push(operation);
    return operation;
  }

  anyMachine(prng: Prng): Machine {
    return this.#machines[prng.below(this.#machines.length)] as Machine;
  }

  /** An empty machine that doesn't belong to a cluster yet. */
  newMachine(): Machine {
    const name = `m${++this.#machineCount}`;
    const { drift } = this.profile;
    const rate = Math.min(1 + (this.#prng.float() * 2 - 1) * drift, MAX_RATE);
    const wallOffsetMs = (this.#prng.float() - 0.5) * 2_000;
    return new Machine(this, name, bootstrapRole(name, [name]), { rate, wallOffsetMs });
  }

  addMachine(machine: Machine): void {
    if (!this.#machines.includes(machine)) this.#machines.push(machine);
  }

  /** Switches off the machine of a removed member. */
  retire(machine: Machine): void {
    this.#machines = this.#machines.filter((other) => other !== machine);
    machine.crash('process');
  }

  wrapPorts(ports: StartMemberDeps, machine: Machine): StartMemberDeps {
    return this.#wrapPorts?.(ports, machine) ?? ports;
  }

  /** Restarts a process that has exited, like systemd, unless it was stopped on purpose. */
  ended({ machine, reason }: ProcessExit): void {
    if (reason === undefined) this.counters.crashes++;
    else this.counters.halts++;
    if (reason !== undefined && !mayHalt(machine, reason.code)) {
      this.violations.add('members keep running', `${machine.name}: ${reason.code}: ${reason.message}`);
    }
    if (machine.removed && !machine.wiped && reason !== undefined) return;
    this.clock.schedule(this.#prng.float() * this.profile.restartMs, () => {
      if (this.#machines.includes(machine)) machine.start();
    });
  }

  #onSent(by: Endpoint, { type, term, reject }: Message): void {
    if (type === MessageType.VOTE_RESP && !reject) this.#onVoted(by);
    if (type !== MessageType.APP && type !== MessageType.HEARTBEAT && type !== MessageType.SNAP) return;
    const machine = this.machinesByProcess.get(by.process);
    if (machine === undefined) return;
    this.#leader = machine;
    if (this.log.leads(term, machine.name)) this.trace.add(machine.name, `leads in term ${term}`);
  }

  /** The member's vote has been sent, but may not be durable. */
  #onVoted(by: Endpoint): void {
    const { crashAfterVote } = this.profile;
    if (crashAfterVote === 0 || !this.faulty || !this.#prng.chance(crashAfterVote)) return;
    this.clock.schedule(0, () => {
      if (!by.process.dead) this.machinesByProcess.get(by.process)?.crash('process');
    });
  }

  /**
   * A member ID belongs to one data directory: with another one, the member would vote and acknowledge a second time.
   */
  #onAdmitted(by: Endpoint, { memberId, instance }: Hello): void {
    const machine = this.machinesByProcess.get(by.process);
    if (machine === undefined) return;
    const known = machine.admittedPeers.get(memberId);
    machine.admittedPeers.set(memberId, instance);
    if (known !== undefined && known !== instance) {
      const who = this.#machines.find(({ id }) => id === memberId)?.name ?? memberId.toString(16);
      this.violations.add(
        'a wiped member is not admitted',
        `${machine.name} has admitted ${who} before, with another data directory`,
      );
    }
  }

  /** Passes events from inside the members to the checks. */
  observer(): Observer {
    const nameOf = (process: ProcessClock) => this.machinesByProcess.get(process)?.name ?? '?';
    return {
      committed: (process, entries) => this.log.committed(process, nameOf(process), entries),
      installed: (process, snapshot, conf) => {
        this.counters.installs++;
        this.trace.add(nameOf(process), `snapshot ${snapshot.index}/${snapshot.term} installed, ${conf}`);
        this.log.installed(process, nameOf(process), snapshot, conf);
      },
      revised: (process, { index }, revision, events) => {
        const isNew = revision > this.history.model.head;
        this.history.revised(nameOf(process), revision, events);
        if (isNew) this.leases.revised(index, revision);
      },
      applied: (process, applied) => {
        if (applied.conf !== undefined)
          this.trace.add(nameOf(process), `configuration ${applied.conf} at ${applied.index}`);
        this.log.applied(process, nameOf(process), applied);
      },
    };
  }
}

/** Whether a member had a reason to halt on its own, and reported it. */
function mayHalt(machine: Machine, code: string): boolean {
  if (code === 'unavailable' || code === 'deadline_exceeded') return true;
  if (code === 'disk') return machine.diskFailed;
  return machine.removed || machine.mayBeRemoved || machine.wiped;
}
