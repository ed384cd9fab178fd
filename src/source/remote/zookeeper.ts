import type { Clock } from '../../io/clock.js';
import type { Subtree } from '../types.js';
import type { KeyStore, Reading } from './reread.js';
import { SharedLink } from './shared-link.js';
import type { RemoteStore } from './spec.js';
import { ZookeeperLink } from './zookeeper-link.js';

type ZookeeperSpec = Extract<RemoteStore, { readonly type: 'zookeeper' }>;

/** Limits for nodes read concurrently, and in total. */
const LANES = 64;
const MAX_NODES = 1_000_000;

/**
 * ZooKeeper as confd reads it: a node without children is a key; a node with children is a directory, and its data is
 * ignored. Changes are detected with a watch on every node that was read (zookeeper.apache.org: Programmer's Guide,
 * Watches).
 */
export function zookeeperStore({ nodes, timing }: ZookeeperSpec, clock: Clock): KeyStore {
  const shared = new SharedLink<ZookeeperLink>();
  const servers = nodes.join(',').replaceAll(' ', '');
  return {
    name: 'zookeeper',
    nodes: nodes.join(', '),
    get disconnects() {
      return shared.disconnects;
    },
    read(subtrees, watch, signal) {
      const open = () => ZookeeperLink.open(servers, clock, signal, timing?.dialTimeoutMs);
      return shared.read(open, (link) => readFrom(link, subtrees, watch), signal);
    },
    close: () => shared.close(),
  };
}

async function readFrom(link: ZookeeperLink, subtrees: readonly Subtree[], watch: boolean): Promise<Reading> {
  if (link.changes.failure !== undefined) throw link.changes.failure;
  const before = link.changes.count;
  const keys = new Map<string, string>();
  const todo: string[] = subtrees.map((subtree) => (subtree === '' ? '/' : subtree));
  let seen = 0;
  while (todo.length > 0) {
    const paths = todo.splice(0, LANES);
    seen += paths.length;
    if (seen > MAX_NODES) throw new Error(`more than ${MAX_NODES} nodes: write narrower keys`);
    for (const node of await Promise.all(paths.map((path) => link.node(path, watch)))) {
      if (node === undefined) continue;
      const { path, children, value } = node;
      if (children.length === 0 && path !== '/') keys.set(path, value);
      for (const child of children) {
        const below = path === '/' ? `/${child}` : `${path}/${child}`;
        // ZooKeeper's internal nodes.
        if (below !== '/zookeeper') todo.push(below);
      }
    }
  }
  return {
    keys,
    where: link.where,
    changed: watch ? (until) => link.changes.after(before, until) : undefined,
  };
}
