// Problems of new files that the service's own check doesn't detect, and that would show only at a reload or a start.
import { isIP } from 'node:net';
import { truncated } from '../../lib/text/index.ts';
import type { StartInspector } from '../check/inspector.ts';
import type { Analysis } from '../drivers/driver.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ProcessLookup } from '../process/find.ts';
import { isSamePidFile } from '../process/systemd.ts';
import type { FileAddress } from '../recipe/addresses.ts';
import { quoted, quotedSetting } from '../report/quotes.ts';
import type { ServiceSpec } from '../types.ts';
import type { Plan } from './plan.ts';
import { findPortConflicts } from './port-conflict.ts';

/** Maximum number of different new IP addresses that are tried for one change. */
const MAX_TRIED_ADDRESSES = 1_024;
const MAX_QUOTE_LENGTH = 100;

/** Descriptions by destination, with marked quotes. */
type Conflicts = ReadonlyMap<string, string>;

export interface ConflictDeps {
  readonly os: OperatingSystem;
  readonly inspector: StartInspector;
}

/** See `Preparation.conflicts`. Never rejects. */
export async function findConflicts(
  spec: ServiceSpec,
  lookup: ProcessLookup,
  analysis: Analysis,
  { os, inspector }: ConflictDeps,
): Promise<Conflicts> {
  if (lookup.state === 'unknown' || lookup.state === 'oneshot') return new Map();
  const main = lookup.state === 'running' ? lookup.main : undefined;
  // Without a unit, a service that seems stopped may run in another container, with another network.
  const isHere =
    lookup.state !== 'stopped' || lookup.unit !== undefined || !(await os.processes.isContained());
  // Each of these can fail by itself, as for lack of permission, and must not hide the results of the others.
  const searches = await Promise.allSettled([
    Promise.resolve(analysis.conflicts ?? []),
    findMovedPidFile(spec, analysis.pidFile, inspector),
    isHere ? findForeignAddresses(analysis.localAddresses, os, main) : [],
    findPortConflicts(spec, os, lookup, analysis.addresses),
  ]);
  return new Map(searches.flatMap((search) => (search.status === 'fulfilled' ? [...search.value] : [])));
}

/** The settings for which the planned reload would fail. Nothing is known of a `reload_cmd`, which may be a restart. */
export function findIncompatibleSettings({ reload }: ServiceSpec, { action, settings }: Plan): Conflicts {
  if (action.type !== 'reload' || typeof reload !== 'object' || !('signal' in reload)) return new Map();
  return new Map(
    [...settings]
      .filter(([, { state }]) => state === 'incompatible')
      .map(([dest, { example }]) => [
        dest,
        `only a restart can change this setting: ${quoted(truncated(example, MAX_QUOTE_LENGTH))}. Set allow_restart = true in its service, or stop the service first`,
      ]),
  );
}

/** HAProxy pauses all of its listeners while it tries to bind a new address, and Apache exits if it can't. */
async function findForeignAddresses(
  addresses: readonly FileAddress[],
  { sockets }: OperatingSystem,
  main: ProcessInfo | undefined,
): Promise<Conflicts> {
  const found = new Map<string, string>();
  const isForeign = new Map<string, boolean>();
  for (const { dest, isIndirect, host: address = '' } of addresses) {
    if (isIP(address) === 0) continue;
    if (!isForeign.has(address) && isForeign.size < MAX_TRIED_ADDRESSES)
      isForeign.set(address, await sockets.lacksAddress(address, main?.pid));
    if (isForeign.get(address) !== true) continue;
    const setting = `net.ipv${isIP(address)}.ip_nonlocal_bind`;
    found.set(
      dest,
      `no network interface of this host has the address ${quotedSetting(address, { dest, isIndirect })}: correct it, or set ${setting} = 1 if it moves between hosts`,
    );
  }
  return found;
}

/** A reload would succeed, but at the next start systemd would wait for the old PID file until it gives up. */
async function findMovedPidFile(
  spec: ServiceSpec,
  moved: Analysis['pidFile'],
  inspector: StartInspector,
): Promise<Conflicts> {
  const unit = moved && (await inspector.unit(spec));
  if (moved === undefined || unit?.pidFile === undefined || isSamePidFile(unit.pidFile, moved.path))
    return new Map();
  const problem = `the PID file would be ${quotedSetting(moved.path, moved)}, but ${unit.name} has PIDFile=${unit.pidFile} and would no longer start: keep that path, or change the unit first`;
  return new Map([[moved.dest, problem]]);
}
