// Whether a service has stopped completely, so that no drain needs this host any more.

import type { OperatingSystem } from '../os/operating-system.ts';
import { SHARE_PROCESSES, signOfHiddenProcess } from '../process/other-container.ts';
import { processesOfInstance } from './instance.ts';
import type { DrainedService } from './observer.ts';
import { findUnidentified } from './unidentified.ts';

/**
 * Says why a service doesn't count as stopped, or resolves with undefined if it does. The absence of its main process
 * isn't enough: workers outlive a master that was killed, and a service in another container may only be hidden.
 * `dests` are its files.
 */
export async function whyNotStopped(
  { spec, lookup, wasSeen }: Omit<DrainedService, 'driver'>,
  dests: readonly string[],
  os: OperatingSystem,
): Promise<string | undefined> {
  if (lookup.state === 'running') return `${spec.name} is running as process ${lookup.main.pid}`;
  if (lookup.state === 'unknown') return `${spec.name} may be running: ${lookup.reason}`;
  if (lookup.state === 'oneshot') return `${lookup.unit.name} is active`;
  const { unit } = lookup;
  if (unit?.state === 'activating' || unit?.sockets?.some(({ hasFailed }) => !hasFailed))
    return `systemd may start ${unit.name} again`;

  const own = await processesOfInstance(spec, undefined, os);
  if (own[0] !== undefined) return `${spec.name} has no main process, but still has process ${own[0].pid}`;
  const other = await findUnidentified({ spec, wasSeen, own, dests }, [], os);
  if (other !== undefined) return other.reason;
  // A pod on the host's network always shares its ports with hidden processes. The service isn't one if it has been seen.
  const sign = wasSeen ? undefined : await signOfHiddenProcess(os);
  return sign && `${spec.name} seems not to run, but ${sign}: ${SHARE_PROCESSES}`;
}
