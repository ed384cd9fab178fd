import type { Client, MethodDefinition } from '@grpc/grpc-js';
import {
  MaintenanceService,
  StatusRequest,
  type StatusResponse,
} from '../../src/proto/generated/etcd_rpc.ts';
import { Child, type Exit } from './child.ts';
import { eventually, withArguments } from './daemon.ts';
import { peer } from './peers.ts';
import { CONFETD, type CommandLine } from './programs.ts';
import { channelTo, type UnaryResult, unary } from './unary.ts';

export type ClusterKind = 'confetd' | 'etcd';

export interface MemberSpec {
  readonly name: string;
  readonly kind: ClusterKind;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly peerUrl: string;
  readonly cwd: string;
  readonly dataDir: string;
  readonly env: Readonly<Record<string, string>>;
  /** Returns the current value for `--initial-cluster`. */
  readonly initialCluster: () => string;
  readonly flags: () => readonly string[];
}

/** A cluster member's process, ports and data directory. */
export class ClusterMember {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The advertised peer URL, which may be that of a proxy. */
  readonly peerUrl: string;
  readonly cwd: string;
  readonly dataDir: string;
  readonly #spec: MemberSpec;
  readonly #client: Client;
  #child: Child | undefined;
  #initialCluster = '';

  constructor(spec: MemberSpec) {
    ({
      name: this.name,
      clientPort: this.clientPort,
      peerPort: this.peerPort,
      peerUrl: this.peerUrl,
      cwd: this.cwd,
      dataDir: this.dataDir,
    } = spec);
    this.#spec = spec;
    this.#client = channelTo(this.endpoint);
  }

  /** `127.0.0.1:PORT` */
  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`;
  }

  /** The most recently started process, if any. */
  get process(): Child | undefined {
    return this.#child;
  }

  /** 0 if the member was never started. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  get running(): boolean {
    return this.#child?.running === true;
  }

  /** Spawns the process without waiting for it. A member that has data ignores `state` and `--initial-cluster`. */
  start(state: 'new' | 'existing', confetd: CommandLine = CONFETD): Child {
    if (this.running) throw new Error(`${this.name} runs already`);
    // Every start gets the same --initial-cluster as the first, as it would from a unit file.
    if (this.#initialCluster === '') this.#initialCluster = this.#spec.initialCluster();
    const listen = (port: number): string => `http://127.0.0.1:${port}`;
    const client = listen(this.clientPort);
    const argv = [
      ...['--name', this.name, '--data-dir', this.dataDir],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', listen(this.peerPort), '--initial-advertise-peer-urls', this.peerUrl],
      ...['--initial-cluster', this.#initialCluster, '--initial-cluster-state', state],
      ...this.#spec.flags(),
    ];
    const { cwd, env, kind } = this.#spec;
    this.#child =
      kind === 'confetd'
        ? new Child(...withArguments(confetd, argv), { cwd, env })
        : new Child(peer('etcd') ?? 'etcd', ['--logger', 'zap', '--log-level', 'error', ...argv], { cwd });
    return this.#child;
  }

  /** Sends SIGKILL. The member keeps its data and ports. */
  kill(): Promise<Exit> {
    return this.#running().end('SIGKILL');
  }

  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<Exit> {
    return this.#running().end('SIGTERM');
  }

  /** Starts the member again after {@link kill} or {@link stop}, and resolves once it knows a leader. */
  async restart(): Promise<void> {
    this.start('existing');
    await this.ready();
  }

  /** Suspends the process with SIGSTOP. Its connections stay open. */
  pause(): void {
    this.#running().signal('SIGSTOP');
  }

  resume(): void {
    this.#running().signal('SIGCONT');
  }

  /** Resolves once the member knows a leader. Rejects with its output on timeout, or if it exits first. */
  async ready(timeoutMs = 30_000): Promise<void> {
    const child = this.#running();
    await Promise.race([
      eventually(
        async () => {
          if (!child.running) return;
          if ((await this.status()).leader === 0n) throw new Error('no leader');
        },
        { timeoutMs, what: () => `${this.name} knows no leader:\n${child.output}` },
      ),
      child.exited,
    ]);
    if (!child.running) throw new Error(`${this.name} ended:\n${child.output}`);
  }

  status(timeoutMs = 1_000): Promise<StatusResponse> {
    return this.call(MaintenanceService.status, StatusRequest.create(), timeoutMs);
  }

  /** Makes a unary gRPC call to this member, and rejects if the call fails. */
  async call<Q, R>(method: MethodDefinition<Q, R>, request: Q, timeoutMs = 10_000): Promise<R> {
    const result = await this.tryCall(method, request, timeoutMs);
    if ('response' in result) return result.response;
    throw new Error(`${method.path} of ${this.name}: ${result.code} ${result.details}`);
  }

  /** Like {@link call}, but returns a gRPC error instead of rejecting. */
  tryCall<Q, R>(method: MethodDefinition<Q, R>, request: Q, timeoutMs = 10_000): Promise<UnaryResult<R>> {
    return unary(this.#client, method, request, timeoutMs);
  }

  async close(): Promise<void> {
    this.#client.close();
    if (this.running) await this.kill();
  }

  #running(): Child {
    if (this.#child === undefined) throw new Error(`${this.name} was never started`);
    return this.#child;
  }
}
