import { Child, type ChildOptions, type Result, run } from '../../support/child.ts';
import { Daemon } from '../../support/daemon.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { peer } from '../../support/peers.ts';

/** The implementation under test. A test that a real etcd fails is not a valid compatibility test. */
export type Kind = 'etcd' | 'confetd';

/** With TEST_NIGHTLY=1, tests also run against a real etcd, to show that they expect nothing that etcd doesn't do. */
export const KINDS: readonly Kind[] =
  NIGHTLY && peer('etcd') !== undefined ? ['etcd', 'confetd'] : ['confetd'];

/** A new, empty server. Both kinds have etcd's default identities, whatever ports they listen on. */
export interface Server {
  readonly kind: Kind;
  /** `127.0.0.1:PORT` */
  readonly endpoint: string;
}

const CLIENT_URL = 'http://localhost:2379';
const PEER_URL = 'http://localhost:2380';

/** The IDs of a member that is started with default flags. */
export const MEMBER_ID = 10276657743932975437n;
export const CLUSTER_ID = 14841639068965178418n;

/** Starts a server, which runs until `stop` or the end of the test file. The flags apply only to confetd. */
export async function startServer(
  kind: Kind,
  ...flags: readonly string[]
): Promise<Server & { stop(): Promise<void> }> {
  if (kind === 'confetd') {
    const daemon = await Daemon.start({
      advertise: { client: CLIENT_URL, peer: PEER_URL },
      args: ['--no-render', ...flags],
    });
    return {
      kind,
      endpoint: daemon.endpoint,
      stop: async () => {
        await daemon.stop();
      },
    };
  }
  return startReference();
}

/** Starts a real etcd, like `startServer('etcd')`. */
export async function startReference(): Promise<Server & RealEtcd> {
  const etcd = await startEtcd(
    '--initial-cluster-token=etcd-cluster',
    `--advertise-client-urls=${CLIENT_URL}`,
    `--initial-advertise-peer-urls=${PEER_URL}`,
    `--initial-cluster=default=${PEER_URL}`,
  );
  return { ...etcd, kind: 'etcd' };
}

/** Runs stock etcdctl until it exits. */
export function etcdctl(
  server: Server,
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  return run(peer('etcdctl') ?? 'etcdctl', ['--endpoints', server.endpoint, ...args], options);
}

/** Returns the standard output of stock etcdctl. Throws if it fails or writes to standard error. */
export async function output(server: Server, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdctl(server, args);
  if (code !== 0 || stderr !== '') {
    throw new Error(`etcdctl ${args.join(' ')}: exit ${code}\n${stdout}${stderr}`);
  }
  return stdout;
}

/** Starts a long-running command of stock etcdctl, such as watch, lock or keep-alive. */
export function spawnEtcdctl(server: Server, ...args: readonly string[]): Child {
  return new Child(peer('etcdctl') ?? 'etcdctl', ['--endpoints', server.endpoint, ...args]);
}
