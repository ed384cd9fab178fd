import { addedAddresses, conflicts, parseAddresses } from './addresses.js';
import type { Host, Listener, ProcessInfo } from './host.js';
import { socketsOfTree } from './process/tree.js';
import type { FileChange, ServiceSpec } from './types.js';

/**
 * Describes a new listen address of a service that another process is already bound to. The service's own check rarely
 * detects this, and many services exit if they can't bind after a reload.
 */
export async function findPortConflict(
  spec: ServiceSpec,
  host: Host,
  main: ProcessInfo | undefined,
  files: readonly FileChange[],
): Promise<string | undefined> {
  const added = addedAddresses(spec, files);
  if (added.length === 0) return undefined;
  const listeners = await host.sockets.listeners(main?.pid);
  const own = main === undefined ? new Set<number>() : await socketsOfTree(main, host);
  const protocols = protocolsInUse(
    spec,
    files,
    listeners.filter(({ inode }) => own.has(inode)),
  );
  for (const address of added) {
    const conflicting = listeners.find(
      (listener) =>
        protocols.has(listener.protocol) && !own.has(listener.inode) && conflicts(address, listener),
    );
    if (conflicting !== undefined)
      return `port ${address.port} is in use by ${await describeOwner(conflicting, host)}`;
  }
  return undefined;
}

/** A file doesn't state the protocol of its addresses, so it is inferred from the service's existing listeners. */
function protocolsInUse(
  spec: ServiceSpec,
  files: readonly FileChange[],
  own: readonly Listener[],
): ReadonlySet<Listener['protocol']> {
  const ports = new Set(files.flatMap(({ before }) => parseAddresses(before, spec)).map(({ port }) => port));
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
