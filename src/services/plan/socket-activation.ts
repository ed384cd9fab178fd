// Services whose listening sockets belong to systemd, such as sshd with ssh.socket.

import type { OperatingSystem } from '../os/operating-system.ts';
import type { ProcessLookup } from '../process/find.ts';
import { findUnit, type SocketUnit } from '../process/systemd.ts';
import { listenAddresses } from '../recipe/addresses.ts';
import type { FileChange, ServiceResult, ServiceSpec } from '../types.ts';

/** The socket units of a service, where they affect how it is changed. Other running services cost no query. */
export async function findSocketUnits(
  spec: ServiceSpec,
  lookup: ProcessLookup,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<readonly SocketUnit[]> {
  if ('unit' in lookup) return lookup.unit?.sockets ?? [];
  if (lookup.state !== 'running' || spec.proof.type !== 'sockets') return [];
  return (await findUnit(spec, os, signal))?.sockets ?? [];
}

/**
 * A service that gets its sockets from systemd ignores the addresses in its files. If its reload reopens its sockets,
 * it can't be reloaded either: sshd exits. It is restarted instead, while systemd queues new connections.
 */
export function withSocketUnits(spec: ServiceSpec, sockets: readonly SocketUnit[]): ServiceSpec {
  if (sockets.length === 0) return spec;
  const restart = { reload: 'restart', proof: { type: 'exit' } } as const;
  return { ...spec, listen: [], ...(spec.proof.type === 'sockets' && restart) };
}

/** A change isn't verified if its files add or remove ports, and the socket units don't agree. */
export function withIgnoredPorts(
  result: ServiceResult,
  spec: ServiceSpec,
  files: readonly FileChange[],
  sockets: readonly SocketUnit[],
): ServiceResult {
  if (result.status !== 'active' || sockets.length === 0) return result;
  const portsOf = (side: 'before' | 'after') => listenAddresses(spec, files, side).map(({ port }) => port);
  const [wanted, open] = [portsOf('after'), sockets.flatMap(({ ports }) => ports)];
  const isMissing = wanted.some((port) => !open.includes(port));
  const isLeftOpen = portsOf('before').some((port) => !wanted.includes(port) && open.includes(port));
  if (!isMissing && !isLeftOpen) return result;
  const names = sockets.map(({ name }) => name).join(' and ');
  const reason = `it ignores the ports in its files, because it gets its sockets from ${names}: change ListenStream= there`;
  return { ...result, status: 'unverified', reason };
}
