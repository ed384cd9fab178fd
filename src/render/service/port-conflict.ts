import { addedAddresses, conflicts, listenAddresses } from './addresses.js';
import type { Host, Listener, ProcessInfo } from './host.js';
import { socketsOfTree } from './process/tree.js';
import type { FileChange, ServiceSpec } from './types.js';

/**
 * Describes, by destination, new listen addresses that another process is already bound to. A service's own check
 * rarely detects this, and many services exit if they can't bind after a reload.
 */
export async function findPortConflicts(
  spec: ServiceSpec,
  host: Host,
  main: ProcessInfo | undefined,
  files: readonly FileChange[],
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  const added = addedAddresses(spec, files);
  if (added.length === 0) return found;
  const listeners = await host.sockets.listeners(main?.pid);
  const own = main === undefined ? new Set<number>() : await socketsOfTree(main, host);
  const protocols = protocolsInUse(
    spec,
    files,
    listeners.filter(({ inode }) => own.has(inode)),
  );
  const foreign = listeners.filter(({ protocol, inode }) => protocols.has(protocol) && !own.has(inode));
  const owners = new Map<Listener, string>();
  for (const address of added) {
    const listener = found.has(address.dest) ? undefined : foreign.find((other) => conflicts(address, other));
    if (listener === undefined) continue;
    const owner = owners.get(listener) ?? (await describeOwner(listener, host));
    owners.set(listener, owner);
    found.set(address.dest, `port ${address.port} is in use by ${owner}`);
  }
  return found;
}

/** A file doesn't state the protocol of its addresses, so it is inferred from the service's existing listeners. */
function protocolsInUse(
  spec: ServiceSpec,
  files: readonly FileChange[],
  own: readonly Listener[],
): ReadonlySet<Listener['protocol']> {
  const ports = new Set(listenAddresses(spec, files, 'before').map(({ port }) => port));
  const protocols = own.filter(({ port }) => ports.has(port)).map(({ protocol }) => protocol);
  return new Set(protocols.length > 0 ? protocols : ['tcp']);
}

async function describeOwner({ inode }: Listener, host: Host): Promise<string> {
  for (const { pid, program } of await host.processes.all()) {
    const sockets = await host.sockets.openedBy(pid).catch(() => new Set<number>());
    if (sockets.has(inode)) return `${program} (process ${pid})`;
  }
  return 'another process';
}
