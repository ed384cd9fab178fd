import { confetctl, type Run } from './confetctl.ts';
import { Daemon } from './daemon.ts';
import { startEtcdProgram } from './etcd.ts';
import { NIGHTLY } from './nightly.ts';
import { newestEtcd, peer } from './peers.ts';

/** A running store of one member, which renders nothing. */
export interface Store {
  /** `127.0.0.1:PORT` */
  readonly endpoint: string;
  /** The flags of a host that renders from this store, and listens nowhere. */
  readonly backendFlags: readonly string[];
  /** The flags of a proxy in front of this store, except for its data directory and client URL. */
  readonly proxyFlags: readonly string[];
  /** Runs confetctl against the store, inside the test process. */
  confetctl(...args: readonly string[]): Promise<Run>;
  stop(): Promise<unknown>;
}

export interface StoreKind {
  readonly name: string;
  readonly isEtcd: boolean;
  /** The path of the program, if it is etcd. */
  readonly etcd?: string;
  /** `flags` are those that both programs have, such as `--quota-backend-bytes`. */
  readonly start: (...flags: readonly string[]) => Promise<Store>;
}

function storeAt(endpoint: string, peerPort: number, stop: Store['stop']): Store {
  return {
    endpoint,
    backendFlags: ['--backend', 'etcdv3', '--node', `http://${endpoint}`],
    proxyFlags: ['--proxy', 'on', '--initial-cluster', `default=http://127.0.0.1:${peerPort}`],
    confetctl: (...args) => confetctl(['--endpoints', endpoint, ...args]),
    stop,
  };
}

const EMBEDDED: StoreKind = {
  name: 'the embedded store',
  isEtcd: false,
  async start(...flags) {
    const daemon = await Daemon.start({ args: ['--no-render', ...flags] });
    return storeAt(daemon.endpoint, daemon.peerPort, () => daemon.stop());
  },
};

function etcdKinds(name: string, program: string | undefined): StoreKind[] {
  if (program === undefined) return [];
  const start: StoreKind['start'] = async (...flags) => {
    const etcd = await startEtcdProgram(program, ...flags);
    return storeAt(etcd.endpoint, etcd.peerPort, () => etcd.stop());
  };
  return [{ name, isEtcd: true, etcd: program, start }];
}

/**
 * The installed stores, for `describe.each(eachStore())('on $name', ({ start }) => …)`. etcd 3.7 is included only in
 * the nightly run, unless the tests are `cheap`.
 */
export function eachStore(options: { readonly cheap?: boolean } = {}): StoreKind[] {
  return [EMBEDDED, ...eachEtcd(options)];
}

/** Like {@link eachStore}, without the embedded store. */
export function eachEtcd({ cheap = false } = {}): StoreKind[] {
  return [
    ...etcdKinds('etcd 3.6', peer('etcd')),
    ...(cheap || NIGHTLY ? etcdKinds('etcd 3.7', newestEtcd('etcd')) : []),
  ];
}
