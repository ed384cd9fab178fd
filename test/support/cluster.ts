import { join } from 'node:path';
import { ClusterService, type Member, MemberAddRequest } from '../../src/proto/generated/etcd_rpc.ts';
import { type Result, run } from './child.ts';
import { type ClusterKind, ClusterMember } from './cluster-member.ts';
import { claimPort, eventually, scratch } from './daemon.ts';
import { PeerNetwork } from './peer-network.ts';
import { peer } from './peers.ts';

/** The implementation under test. `TEST_E2E_PEER=etcd` verifies that the tests expect no more than etcd provides. */
export const CLUSTER_KIND: ClusterKind = process.env.TEST_E2E_PEER === 'etcd' ? 'etcd' : 'confetd';

/**
 * The timeout of a test that runs a cluster. It allows for a busy machine: on an idle one, no test takes ten seconds.
 */
export const CLUSTER_TEST_TIMEOUT_MS = 90_000;

/** Allows membership changes before the members have been connected for five seconds. */
export const NO_RECONFIG_CHECK = ['--strict-reconfig-check=false'];

export interface ClusterOptions {
  readonly kind?: ClusterKind;
  readonly size?: number;
  /** etcd's defaults are 100 and 1,000. */
  readonly heartbeatMs?: number;
  readonly electionMs?: number;
  /** Routes peer traffic through {@link Cluster.network}, so that tests can inject network faults. */
  readonly proxied?: boolean;
  readonly token?: string;
  /** Enables the renderer on confetd members. Off by default. */
  readonly renders?: boolean;
  /** Extra flags for a member. They come last, so they override the defaults. */
  readonly args?: (name: string) => readonly string[];
  /** A member's data directory; by default a new temporary one. */
  readonly dataDir?: (name: string) => string | undefined;
  /** Additional environment variables of each confetd. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A cluster of confetd or etcd processes on the loopback interface. */
export class Cluster {
  readonly kind: ClusterKind;
  readonly electionMs: number;
  /** Carries the peer traffic if {@link ClusterOptions.proxied} is set. */
  readonly network: PeerNetwork;
  readonly #options: ClusterOptions;
  readonly #members: ClusterMember[] = [];

  private constructor(options: ClusterOptions) {
    this.kind = options.kind ?? CLUSTER_KIND;
    this.electionMs = options.electionMs ?? 500;
    this.#options = options;
    this.network = new PeerNetwork(() => new Map(this.#members.map((member) => [member.pid, member.name])));
  }

  /** Allocates the initial members, without starting them. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options);
    const { size = 3 } = options;
    for (let number = 1; number <= size; number++) await cluster.createMember(`m${number}`);
    return cluster;
  }

  /** Resolves once every member knows the leader. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    for (const member of cluster.members) member.start('new');
    try {
      await cluster.waitForStableLeader();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  get members(): readonly ClusterMember[] {
    return this.#members;
  }

  member(name: string): ClusterMember {
    const found = this.#members.find((member) => member.name === name);
    if (found === undefined) throw new Error(`no member ${name}`);
    return found;
  }

  /** The client endpoints, comma-separated for `--endpoints`. */
  get endpoints(): string {
    return this.#members.map(({ endpoint }) => endpoint).join(',');
  }

  /** The value of `--initial-cluster` for the current members. */
  get initialCluster(): string {
    return this.#members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  }

  /** Waits until all given members (by default, the running ones) agree on a leader among them, and returns it. */
  async waitForStableLeader(among?: readonly ClusterMember[], timeoutMs = 30_000): Promise<ClusterMember> {
    return eventually(
      async () => {
        const candidates = among ?? this.#members.filter(({ running }) => running);
        const states = await Promise.all(candidates.map((member) => member.status()));
        const leaders = new Set(states.map(({ leader }) => leader));
        const [leader] = leaders;
        if (leaders.size !== 1 || leader === undefined || leader === 0n) throw new Error('no agreement');
        const at = states.findIndex(({ header }) => header?.memberId === leader);
        const found = candidates[at];
        if (found === undefined) throw new Error('the leader is none of them');
        return found;
      },
      { timeoutMs, what: () => `no leader of all of them:\n${this.output}` },
    );
  }

  /** Waits until a majority of all members agrees on a leader, and returns it. */
  async leader(timeoutMs = 30_000): Promise<ClusterMember> {
    return eventually(
      async () => {
        const states = await Promise.allSettled(this.#members.map((member) => member.status(500)));
        for (const [at, state] of states.entries()) {
          if (state.status !== 'fulfilled') continue;
          const { header, leader, raftTerm } = state.value;
          if (leader === 0n || header?.memberId !== leader) continue;
          const votes = states.filter(
            (entry) =>
              entry.status === 'fulfilled' &&
              entry.value.leader === leader &&
              entry.value.raftTerm === raftTerm,
          );
          const found = this.#members[at];
          if (found !== undefined && votes.length > this.#members.length / 2) return found;
        }
        throw new Error('nobody leads');
      },
      { timeoutMs, what: () => `no leader:\n${this.output}` },
    );
  }

  /** Returns all members except the given one. */
  others(member: ClusterMember): readonly ClusterMember[] {
    return this.#members.filter((other) => other !== member);
  }

  /**
   * Adds a member through `via`; the caller starts it. Retries while the cluster is "unhealthy", which it is until enough
   * members have been connected for 5 s.
   */
  async add(name: string, via: ClusterMember, isLearner = false): Promise<ClusterMember> {
    const member = await this.createMember(name);
    const request = MemberAddRequest.fromPartial({ peerURLs: [member.peerUrl], isLearner });
    const added = await eventually(
      async () => {
        const result = await via.tryCall(ClusterService.memberAdd, request);
        if (!('response' in result) && result.details.includes('unhealthy cluster')) {
          throw new Error(result.details);
        }
        return result;
      },
      { timeoutMs: 20_000 },
    );
    if (!('response' in added)) throw new Error(`member add: ${added.code} ${added.details}`);
    return member;
  }

  /** Removes a member through `via`, leaving its process and data directory alone. */
  async remove(member: ClusterMember, via: ClusterMember): Promise<void> {
    const ID = await this.idOf(member, via);
    await via.call(ClusterService.memberRemove, { ID });
    this.forget(member);
  }

  /** Drops a member from this object's list, without changing the cluster's membership. */
  forget(member: ClusterMember): void {
    this.#members.splice(this.#members.indexOf(member), 1);
  }

  /** Looks up a member's ID by its peer URL, because an unstarted member has no name in the member list. */
  async idOf(member: ClusterMember, via: ClusterMember): Promise<bigint> {
    const { members } = await via.call(ClusterService.memberList, { linearizable: true });
    const found = members.find((entry: Member) => entry.peerURLs.includes(member.peerUrl));
    if (found === undefined) throw new Error(`${member.name} is not in the members' list`);
    return found.ID;
  }

  /** Runs the real etcdctl against the given members (by default, all). */
  etcdctl(args: readonly string[], among: readonly ClusterMember[] = this.#members): Promise<Result> {
    const endpoints = among.map(({ endpoint }) => endpoint).join(',');
    return run(peer('etcdctl') ?? 'etcdctl', ['--endpoints', endpoints, ...args]);
  }

  /** The tail of each member's output, for failure messages. */
  get output(): string {
    return this.#members
      .map(({ name, process }) => `--- ${name}\n${process?.output.slice(-3_000) ?? '(not started)'}`)
      .join('\n');
  }

  /** Kills all running members. */
  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.close()));
    await this.network.close();
  }

  /** Allocates ports and a directory for a new member, without starting it or changing the cluster's membership. */
  async createMember(name: string): Promise<ClusterMember> {
    const [clientPort, peerPort] = [await claimPort(), await claimPort()];
    const proxied = this.#options.proxied === true;
    const advertised = proxied ? await this.network.listen({ name, port: peerPort }) : peerPort;
    const cwd = scratch();
    const member = new ClusterMember({
      name,
      kind: this.kind,
      clientPort,
      peerPort,
      peerUrl: `http://127.0.0.1:${advertised}`,
      cwd,
      dataDir: this.#options.dataDir?.(name) ?? join(cwd, 'data'),
      env: this.#options.env ?? {},
      initialCluster: () => this.initialCluster,
      flags: () => [
        ...['--initial-cluster-token', this.#options.token ?? 'cluster-of-a-test'],
        ...['--heartbeat-interval', String(this.#options.heartbeatMs ?? 50)],
        ...['--election-timeout', String(this.electionMs)],
        ...(this.kind === 'etcd' ? ['--pre-vote'] : this.#options.renders === true ? [] : ['--no-render']),
        ...(this.#options.args?.(name) ?? []),
      ],
    });
    this.#members.push(member);
    return member;
  }
}
