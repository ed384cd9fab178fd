import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { claimPort } from './daemon.ts';
import { peer } from './peers.ts';

const url = (port: number): string => `http://127.0.0.1:${port}`;

/** A proxy in front of a member's peer port. It identifies senders by `X-Server-From`, so it can partition members. */
class PeerProxy {
  readonly #server: Server;
  readonly #target: number;
  readonly #links = new Set<{ readonly from: string; readonly sockets: readonly Socket[] }>();
  /** The hexadecimal IDs of the members whose connections are dropped, or `*` for all. */
  blocked: ReadonlySet<string> = new Set();

  private constructor(target: number) {
    this.#target = target;
    this.#server = createServer((socket) => {
      socket.on('error', () => socket.destroy());
      socket.once('data', (head: Buffer) => this.#accept(socket, head));
    });
  }

  static async start(port: number, target: number): Promise<PeerProxy> {
    const proxy = new PeerProxy(target);
    proxy.#server.listen(port, '127.0.0.1');
    await once(proxy.#server, 'listening');
    return proxy;
  }

  block(from: ReadonlySet<string>): void {
    this.blocked = from;
    for (const link of this.#links) if (this.#isBlocked(link.from)) destroyAll(link.sockets);
  }

  close(): void {
    for (const { sockets } of this.#links) destroyAll(sockets);
    this.#server.close();
  }

  #isBlocked(from: string): boolean {
    return this.blocked.has('*') || this.blocked.has(from);
  }

  #accept(socket: Socket, head: Buffer): void {
    const [, from = ''] = /^X-Server-From: ([0-9a-f]+)/im.exec(head.toString('latin1')) ?? [];
    if (this.#isBlocked(from)) {
      socket.destroy();
      return;
    }
    const upstream = connect(this.#target, '127.0.0.1');
    const link = { from, sockets: [socket, upstream] };
    this.#links.add(link);
    for (const item of link.sockets) {
      item.on('error', () => destroyAll(link.sockets));
      item.on('close', () => {
        destroyAll(link.sockets);
        this.#links.delete(link);
      });
    }
    upstream.write(head);
    socket.pipe(upstream).pipe(socket);
  }
}

function destroyAll(sockets: readonly Socket[]): void {
  for (const socket of sockets) socket.destroy();
}

/** One member process of an {@link EtcdCluster}. */
export class EtcdMember {
  readonly endpoint: string;
  readonly #argv: readonly string[];
  readonly #program: string;
  #child: ChildProcess | undefined;

  constructor(program: string, endpoint: string, argv: readonly string[]) {
    this.#program = program;
    this.endpoint = endpoint;
    this.#argv = argv;
    this.start();
  }

  start(): void {
    this.#child = spawn(this.#program, this.#argv, { stdio: 'ignore' });
  }

  /** Sends SIGKILL. The member keeps its data. */
  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  /** Simulates a hang: the member's connections stay open, but it doesn't respond. */
  freeze(): void {
    this.#child?.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child?.kill('SIGCONT');
  }

  async healthy(): Promise<void> {
    for (const until = Date.now() + 60_000; Date.now() < until;) {
      const healthy = await fetch(`http://${this.endpoint}/health`, { signal: AbortSignal.timeout(1_000) })
        .then(async (response) => response.ok && (await response.text()).includes('"true"'))
        .catch(() => false);
      if (healthy) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    throw new Error(`etcd on ${this.endpoint} did not become healthy`);
  }
}

/** A real multi-member etcd cluster on loopback. Elections take less than a second. */
export class EtcdCluster {
  readonly members: readonly EtcdMember[];
  readonly #proxies: readonly PeerProxy[];
  readonly #directory: string;
  #ids: readonly string[] = [];

  private constructor(members: readonly EtcdMember[], proxies: readonly PeerProxy[], directory: string) {
    this.members = members;
    this.#proxies = proxies;
    this.#directory = directory;
  }

  static async start(size = 3, program = peer('etcd')): Promise<EtcdCluster> {
    if (program === undefined) throw new Error('etcd is not installed: skip this test with peer()');
    const directory = await mkdtemp(join(tmpdir(), 'confetd-etcd-'));
    const ports: { name: string; client: number; peer: number; proxy: number }[] = [];
    for (let at = 0; at < size; at++) {
      const [client, peerPort, proxy] = [await claimPort(), await claimPort(), await claimPort()];
      ports.push({ name: `m${at}`, client, peer: peerPort, proxy });
    }
    const proxies = await Promise.all(ports.map((member) => PeerProxy.start(member.proxy, member.peer)));
    const initial = ports.map(({ name, proxy }) => `${name}=${url(proxy)}`).join(',');
    const members = ports.map((member) => {
      const argv = ['--name', member.name, '--data-dir', join(directory, member.name)];
      argv.push('--listen-client-urls', url(member.client), '--advertise-client-urls', url(member.client));
      argv.push('--listen-peer-urls', url(member.peer), '--initial-advertise-peer-urls', url(member.proxy));
      argv.push('--initial-cluster', initial, '--initial-cluster-token', directory);
      argv.push('--heartbeat-interval', '50', '--election-timeout', '400', '--log-level', 'error');
      return new EtcdMember(program, `127.0.0.1:${member.client}`, [...argv, '--logger', 'zap']);
    });
    const cluster = new EtcdCluster(members, proxies, directory);
    await cluster.healthy().catch(async (error: unknown) => {
      await cluster.stop();
      throw error;
    });
    cluster.#ids = await Promise.all(members.map(memberId));
    return cluster;
  }

  get endpoints(): string[] {
    return this.members.map(({ endpoint }) => endpoint);
  }

  /** The flags of a host that renders from this cluster, and is a proxy in front of it. */
  get proxyFlags(): string[] {
    return ['--backend', 'etcdv3', ...this.endpoints.flatMap((node) => ['--node', node]), '--proxy', 'on'];
  }

  /** Finds a member by its client endpoint. */
  member(endpoint: string | undefined): EtcdMember {
    const member = this.members.find((item) => item.endpoint === endpoint);
    if (member === undefined) throw new Error(`no member serves ${endpoint}`);
    return member;
  }

  async healthy(): Promise<void> {
    await Promise.all(this.members.map((member) => member.healthy()));
  }

  /** Partitions a member from its peers. Clients can still reach all members. */
  isolate(member: EtcdMember): void {
    const at = this.members.indexOf(member);
    const id = this.#ids[at] ?? '';
    for (const [index, proxy] of this.#proxies.entries()) {
      proxy.block(new Set(index === at ? ['*'] : [id]));
    }
  }

  heal(): void {
    for (const proxy of this.#proxies) proxy.block(new Set());
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const proxy of this.#proxies) proxy.close();
    await rm(this.#directory, { recursive: true, force: true });
  }
}

/** Returns a member's ID in hexadecimal, as in `X-Server-From`. */
async function memberId({ endpoint }: EtcdMember): Promise<string> {
  const response = await fetch(`http://${endpoint}/v3/maintenance/status`, { method: 'POST', body: '{}' });
  const [, id = '0'] = /"member_id":"(\d+)"/.exec(await response.text()) ?? [];
  return BigInt(id).toString(16);
}
