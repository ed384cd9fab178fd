import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as rpc from '../../src/proto/generated/etcd_rpc.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS } from '../messages.ts';
import { Server, type ServerKind } from '../servers.ts';
import { sleep, withTimeout } from '../timeout.ts';

const SIZE = 3;
const LEADER_TIMEOUT_MS = 60_000;
const NO_REQUEST = Buffer.alloc(0);

/** The default of etcd and of confetd. */
export const ELECTION_MS = 1_000;

/** Three members of one kind, each with its own process and directory. */
export class BenchCluster {
  readonly kind: ServerKind;
  readonly members: readonly Server[];

  private constructor(kind: ServerKind, members: readonly Server[]) {
    this.kind = kind;
    this.members = members;
  }

  /** Starts a new, empty cluster and waits until it serves. */
  static async start(kind: ServerKind, flags: readonly string[] = []): Promise<BenchCluster> {
    const members: Server[] = [];
    const initialCluster = (): string =>
      members.map(({ peerUrl }, index) => `m${index}=${peerUrl}`).join(',');
    for (let index = 0; index < SIZE; index++) {
      const server = await Server.prepare(kind, () => [
        `--name=m${index}`,
        `--initial-cluster=${initialCluster()}`,
        `--election-timeout=${ELECTION_MS}`,
        ...(kind === 'confetd' ? ['--no-render'] : ['--logger=zap', '--log-level=error']),
        ...flags,
      ]);
      members.push(server);
    }
    const cluster = new BenchCluster(kind, members);
    try {
      await Promise.all(members.map((member) => member.run()));
      await cluster.leader();
    } catch (error) {
      await cluster.remove();
      throw error;
    }
    return cluster;
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ endpoint }) => endpoint);
  }

  others(member: Server): readonly Server[] {
    return this.members.filter((other) => other !== member);
  }

  /** The leader that these members (by default all) agree on; waits until they do. */
  async leader(among: readonly Server[] = this.members): Promise<Server> {
    const deadline = performance.now() + LEADER_TIMEOUT_MS;
    for (;;) {
      const states = await Promise.all(among.map((member) => fetchStatus(member).catch(() => undefined)));
      const leaders = new Set(states.map((state) => state?.leader ?? 0n));
      const [leader] = leaders;
      const found = among[states.findIndex((state) => state?.header?.memberId === leader)];
      if (leaders.size === 1 && leader !== 0n && found !== undefined) return found;
      if (performance.now() > deadline) throw new Error(`${this.kind}: the members agree on no leader`);
      await sleep(20);
    }
  }

  async remove(): Promise<void> {
    await Promise.all(this.members.map((member) => member.remove()));
  }
}

/** Uses a separate connection, because the member may be down. */
export async function fetchStatus(member: Server): Promise<rpc.StatusResponse> {
  const client = await LoadClient.connect(member.endpoint, 1, { timeoutMs: 1_000 });
  try {
    const response = await withTimeout(1_000, 'a status', client.call(PATHS.status, NO_REQUEST));
    return rpc.StatusResponse.decode(response);
  } finally {
    client.close();
  }
}

/** Size of the log's segments on disk in bytes. */
export async function logBytes(member: Server): Promise<number> {
  const directory = join(member.dataDirectory, 'member/wal');
  const names = (await readdir(directory)).filter((name) => name.endsWith('.wal'));
  const sizes = await Promise.all(
    names.map(async (name) => (await stat(join(directory, name))).blocks * 512),
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}
