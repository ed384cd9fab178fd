// Problems of new files that the service's own check doesn't detect, and that would show only at a reload or a start.
import { isIP } from 'node:net';
import { addedAddresses, usesVariables, type Variables } from './addresses.js';
import { UNIT_USER } from './check/context.js';
import type { StartInspector } from './check/inspector.js';
import type { Host, ProcessInfo } from './host.js';
import { findPortConflicts } from './port-conflict.js';
import type { ProcessLookup } from './process/find.js';
import { isSamePidFile } from './process/systemd.js';
import { findMatches } from './regex-search.js';
import { loadingOf } from './roles.js';
import type { FileChange, ServiceSpec } from './types.js';

/** Maximum number of different new IP addresses that are tried for one change. */
const MAX_TRIED_ADDRESSES = 1_024;

/** Descriptions by destination. */
type Conflicts = ReadonlyMap<string, string>;

export interface ConflictDeps {
  readonly host: Host;
  readonly inspector: StartInspector;
}

/** See `Preparation.conflicts`. Never rejects. */
export async function findConflicts(
  spec: ServiceSpec,
  lookup: ProcessLookup,
  changed: readonly FileChange[],
  { host, inspector }: ConflictDeps,
): Promise<Conflicts> {
  if (lookup.state === 'unknown' || lookup.state === 'oneshot') return new Map();
  // The patterns describe the syntax of the configuration, not that of a map or a certificate.
  const files = changed.filter((file) => loadingOf(spec, file).listen.length > 0);
  const main = lookup.state === 'running' ? lookup.main : undefined;
  // Without a unit, a service that seems stopped may run in another container, with another network.
  const isHere =
    lookup.state !== 'stopped' || lookup.unit !== undefined || !(await host.processes.isContained());
  const readVariables = async (): Promise<Variables> =>
    usesVariables(spec, files) ? (await inspector.context(spec, UNIT_USER, main)).variables : {};
  const variables = await readVariables().catch(() => ({}));
  // Each of these can fail by itself, as for lack of permission, and must not hide the results of the others.
  const searches = await Promise.allSettled([
    findMovedPidFile(spec, files, inspector),
    isHere ? findForeignAddresses(spec, host, main, files, variables) : [],
    findPortConflicts(spec, host, lookup, files, variables),
  ]);
  return new Map(searches.flatMap((search) => (search.status === 'fulfilled' ? [...search.value] : [])));
}

/** HAProxy pauses all of its listeners while it tries to bind a new address, and Apache exits if it can't. */
async function findForeignAddresses(
  spec: ServiceSpec,
  { sockets }: Host,
  main: ProcessInfo | undefined,
  files: readonly FileChange[],
  variables: Variables,
): Promise<Conflicts> {
  const found = new Map<string, string>();
  const isForeign = new Map<string, boolean>();
  const local = { ...spec, listen: spec.localAddresses ?? [], roles: {} };
  for (const { dest, host: address = '' } of addedAddresses(local, files, variables)) {
    if (isIP(address) === 0) continue;
    if (!isForeign.has(address) && isForeign.size < MAX_TRIED_ADDRESSES)
      isForeign.set(address, await sockets.lacksAddress(address, main?.pid));
    if (isForeign.get(address) !== true) continue;
    const setting = `net.ipv${isIP(address)}.ip_nonlocal_bind`;
    found.set(
      dest,
      `no network interface of this host has the address ${address}: correct it, or set ${setting} = 1 if it moves between hosts`,
    );
  }
  return found;
}

/** A reload would succeed, but at the next start systemd would wait for the old PID file until it gives up. */
async function findMovedPidFile(
  spec: ServiceSpec,
  files: readonly FileChange[],
  inspector: StartInspector,
): Promise<Conflicts> {
  const { pidFilePattern } = spec;
  const found = new Map<string, string>();
  if (pidFilePattern === undefined) return found;
  const pathIn = (content: Buffer | undefined) => findMatches(content, pidFilePattern)[0]?.[1];
  for (const { dest, before, after } of files) {
    const path = pathIn(after);
    if (path === undefined || !path.startsWith('/') || path === pathIn(before)) continue;
    const unit = await inspector.unit(spec);
    if (unit?.pidFile !== undefined && !isSamePidFile(unit.pidFile, path))
      found.set(
        dest,
        `the PID file would be ${path}, but ${unit.name} has PIDFile=${unit.pidFile} and would no longer start: keep that path, or change the unit first`,
      );
  }
  return found;
}
