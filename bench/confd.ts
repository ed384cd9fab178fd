import { benchPeer } from '../test/support/peers.ts';
import type { Command } from './distributions.ts';
import { programVersion } from './servers.ts';

/** The original confd or its fork, whose command lines differ. */
export interface Confd {
  /** Includes the version. */
  readonly name: string;
  readonly path: string;
  /** The command that watches this etcd, and renders the resources of this directory. */
  watch(endpoint: string, directory: string): Command;
}

export function originalConfd(path: string): Confd {
  return confdAt(path, `confd ${programVersion(path)}`, '--backend=etcdv3');
}

/** The maintained fork, github.com/abtreece/confd. Throws if it is missing, rather than publish a table without it. */
export function requireFork(): Confd {
  const path = process.env.CONFD_FORK ?? benchPeer('confd-0.41', 'confd');
  if (path === undefined)
    throw new Error(
      "confd's fork isn't in ~/.cache/confetd-peers/confd-0.41, and CONFD_FORK doesn't name it",
    );
  return confdAt(path, `fork ${programVersion(path)}`, 'etcd');
}

function confdAt(path: string, name: string, backend: string): Confd {
  return {
    name,
    path,
    watch: (endpoint, directory) => [
      path,
      backend,
      '--watch',
      `--node=http://${endpoint}`,
      `--confdir=${directory}`,
    ],
  };
}
