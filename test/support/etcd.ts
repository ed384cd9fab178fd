import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { peer } from './peers.ts';
import { claimPort } from './ports.ts';

/** A real single-member etcd, for tests that compare with it or read from it. */
export interface RealEtcd {
  /** `127.0.0.1:PORT` */
  readonly endpoint: string;
  readonly peerPort: number;
  readonly dataDir: string;
  /** Whether it has exited by itself, or does so within `timeoutMs`. */
  exitsWithin(timeoutMs: number): Promise<boolean>;
  /** Kills it (SIGKILL), keeping its data and port. */
  kill(): Promise<void>;
  /** Starts it again after {@link kill}; with `token`, as a new cluster; with `endpoint`, for clients at that address. */
  restart(options?: { token?: string; endpoint?: string }): Promise<void>;
  /** Kills it and removes its data. */
  stop(): Promise<void>;
}

/** Starts a real etcd and waits until it is healthy. The extra arguments override the defaults. */
export function startEtcd(...extra: readonly string[]): Promise<RealEtcd> {
  const program = peer('etcd');
  if (program === undefined) throw new Error('etcd is not installed: skip this test with peer()');
  return startEtcdProgram(program, ...extra);
}

/** Like {@link startEtcd}, with a specific etcd executable. */
export async function startEtcdProgram(program: string, ...extra: readonly string[]): Promise<RealEtcd> {
  const directory = await mkdtemp(join(tmpdir(), 'confetd-etcd-'));
  const dataDir = join(directory, 'data');
  const [client, peerPort] = [await claimPort(), await claimPort()];
  const endpoint = `127.0.0.1:${client}`;
  let child: ChildProcess | undefined;

  const start = async (token: string, address = endpoint): Promise<void> => {
    const urls = (port: number) => `http://127.0.0.1:${port}`;
    const argv = ['--data-dir', dataDir, '--log-level', 'error', '--logger', 'zap'];
    argv.push('--listen-client-urls', `http://${address}`, '--advertise-client-urls', urls(client));
    argv.push('--listen-peer-urls', urls(peerPort), '--initial-advertise-peer-urls', urls(peerPort));
    argv.push('--initial-cluster', `default=${urls(peerPort)}`, '--initial-cluster-token', token, ...extra);
    child = spawn(program, argv, { stdio: 'ignore' });
    const until = Date.now() + 15_000;
    while (!(await healthy(address))) {
      if (Date.now() > until || child.exitCode !== null) {
        throw new Error(`etcd did not start on ${endpoint}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };

  const kill = async (): Promise<void> => {
    const running = child;
    child = undefined;
    if (running === undefined || running.exitCode !== null || running.signalCode !== null) return;
    running.kill('SIGKILL');
    await once(running, 'exit');
  };

  await start('first');
  return {
    endpoint,
    peerPort,
    dataDir,
    async exitsWithin(timeoutMs) {
      if (child === undefined) return false;
      if (child.exitCode === null)
        await once(child, 'exit', { signal: AbortSignal.timeout(timeoutMs) }).catch(() => undefined);
      return child.exitCode !== null;
    },
    kill,
    async restart({ token, endpoint: address } = {}) {
      await kill();
      if (token !== undefined) await rm(dataDir, { recursive: true, force: true });
      await start(token ?? 'first', address);
    },
    async stop() {
      await kill();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

async function healthy(endpoint: string): Promise<boolean> {
  try {
    const response = await fetch(`http://${endpoint}/health`, { signal: AbortSignal.timeout(1000) });
    return response.ok && (await response.text()).includes('"true"');
  } catch {
    return false;
  }
}
