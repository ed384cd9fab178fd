import { isIPv4 } from 'node:net';
import type { Analysis } from '../drivers/driver.ts';
import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ProcessLookup } from '../process/find.ts';
import { runsProgram } from '../process/search.ts';
import { socketsOfTree } from '../process/tree.ts';
import { type Address, addedAddresses, conflicts } from '../recipe/addresses.ts';
import { quotedSetting } from '../report/quotes.ts';
import type { ServiceSpec } from '../types.ts';

/**
 * Describes, by destination, new listen addresses that another process is already bound to. A service's own check
 * rarely detects this, and many services exit if they can't bind after a reload.
 */
export async function findPortConflicts(
  spec: ServiceSpec,
  os: OperatingSystem,
  lookup: ProcessLookup,
  addresses: Analysis['addresses'],
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  const added = addedAddresses(addresses);
  if (added.length === 0) return found;
  const main = lookup.state === 'running' ? lookup.main : undefined;
  const listeners = await os.sockets.listeners(main?.pid);
  const own = main === undefined ? new Set<number>() : await socketsOfTree(main, os);
  const protocols = protocolsInUse(
    addresses.before,
    listeners.filter(({ inode }) => own.has(inode)),
  );
  const foreign = listeners.filter(({ inode }) => !own.has(inode));
  const owners = new Map<ListeningSocket, ProcessInfo | undefined>();
  for (const address of added) {
    if (found.has(address.dest)) continue;
    const listener = foreign.find(
      (other) =>
        conflicts(address, other) &&
        (address.protocol === undefined
          ? protocols.has(other.protocol)
          : address.protocol === other.protocol),
    );
    if (listener === undefined) continue;
    // Only a driver knows that an address without a host is of IPv4 alone.
    const isIpv4 = address.host === undefined ? address.protocol !== undefined : isIPv4(address.host);
    if (isIpv4 && listener.address === '::' && (await os.sockets.isIpv6Only(listener, main?.pid))) continue;
    if (!owners.has(listener)) owners.set(listener, await findOwner(listener, os));
    const owner = owners.get(listener);
    if (lookup.state === 'stopped' && mayBeOwnListener(spec, owner, lookup.unit !== undefined)) continue;
    const name = owner === undefined ? 'another process' : `${owner.program} (process ${owner.pid})`;
    found.set(address.dest, `port ${quotedSetting(address.port, address)} is in use by ${name}`);
  }
  return found;
}

/** Where a file doesn't state the protocol of an address, that is inferred from the service's existing listeners. */
function protocolsInUse(
  before: readonly Address[],
  own: readonly ListeningSocket[],
): ReadonlySet<ListeningSocket['protocol']> {
  const ports = new Set(before.map(({ port }) => port));
  const protocols = own.filter(({ port }) => ports.has(port)).map(({ protocol }) => protocol);
  return new Set(protocols.length > 0 ? protocols : ['tcp']);
}

/**
 * Whether a listener may belong to a service that seems stopped. systemd listens for a service that a socket activates.
 * Without a unit, the service may be running after all, as a process that confetd can't see or can't identify.
 */
function mayBeOwnListener(spec: ServiceSpec, owner: ProcessInfo | undefined, hasUnit: boolean): boolean {
  return hasUnit ? owner?.pid === 1 : owner === undefined || runsProgram(spec, owner);
}

async function findOwner({ inode }: ListeningSocket, os: OperatingSystem): Promise<ProcessInfo | undefined> {
  for (const candidate of await os.processes.all()) {
    const sockets = await os.sockets.openedBy(candidate.pid).catch(() => new Set<number>());
    if (sockets.has(inode)) return candidate;
  }
  return undefined;
}
