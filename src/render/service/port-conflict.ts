import { addedAddresses, addressesIn, conflicts } from './addresses.js';
import type { Host, Listener, ProcessInfo } from './host.js';
import { socketsOfFamily } from './process/tree.js';
import type { FileChange, ServiceSpec } from './types.js';

/**
 * Finds a new address of a service that another process already listens on. Its own check rarely sees that, and many
 * services end when they can't listen after a reload.
 */
export async function takenPort(
  spec: ServiceSpec,
  host: Host,
  main: ProcessInfo | undefined,
  files: readonly FileChange[],
): Promise<string | undefined> {
  const added = addedAddresses(spec, files);
  if (added.length === 0) return undefined;
  const listeners = await host.sockets.listeners(main?.pid);
  const own = main === undefined ? new Set<number>() : await socketsOfFamily(main, host);
  const protocols = protocolsOf(
    spec,
    files,
    listeners.filter(({ inode }) => own.has(inode)),
  );
  for (const address of added) {
    const holder = listeners.find(
      (one) => protocols.has(one.protocol) && !own.has(one.inode) && conflicts(address, one),
    );
    if (holder !== undefined) return `port ${address.port} is taken by ${await holderText(holder, host)}`;
  }
  return undefined;
}

/** A file doesn't say which protocol its addresses are for, but the ones in use do. */
function protocolsOf(
  spec: ServiceSpec,
  files: readonly FileChange[],
  own: readonly Listener[],
): ReadonlySet<Listener['protocol']> {
  const ports = new Set(files.flatMap(({ before }) => addressesIn(before, spec)).map(({ port }) => port));
  const protocols = own.filter(({ port }) => ports.has(port)).map(({ protocol }) => protocol);
  return new Set(protocols.length > 0 ? protocols : ['tcp']);
}

async function holderText({ inode }: Listener, host: Host): Promise<string> {
  for (const { pid, program } of await host.processes.all()) {
    const sockets = await host.sockets.openedBy(pid).catch(() => new Set<number>());
    if (sockets.has(inode)) return `${program} (process ${pid})`;
  }
  return 'another process';
}
