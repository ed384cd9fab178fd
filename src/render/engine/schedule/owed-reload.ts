import { commandText } from '../../../lib/subprocess/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Reason } from '../core/reasons.js';
import type { Target } from '../target/target.js';
import type { Pauses } from './pauses.js';

/** Whether the next pass runs the reload. */
export function isReloadDue(target: Target, pauses: Pauses): boolean {
  return isReloadPending(target, pauses) && !waitsForChange(target);
}

/**
 * Whether a reload is pending. For a paused destination, it waits until the destination is resumed. The swap of a file
 * is final before its reload, unless a service has to take the file first.
 */
export function isReloadPending({ state, resource }: Target, pauses: Pauses): boolean {
  const isReady = state.swap === undefined || resource.service !== undefined;
  return state.reload === 'pending' && isReady && pauses.reason(resource.dest) === undefined;
}

/** The service or command that reloads a file; undefined if nothing does. */
export function reloaderOf({ service, reloadCmd }: Resource): string | undefined {
  if (service !== undefined) return service.name;
  return reloadCmd === undefined ? undefined : commandText(reloadCmd);
}

/**
 * Whether confetd has stopped at least twice in a row while the reload command ran. Since another attempt might end
 * the same way, it waits until the file or the command changes.
 */
export function waitsForChange({ state, resource }: Target): boolean {
  const { reload: reloading, cutOff } = state;
  if (reloading === 'none' || cutOff === undefined) return false;
  return cutOff.times > 1 && cutOff.command === reloaderOf(resource);
}

/** The reason of a file that {@link waitsForChange}. */
export const CUT_OFF_TWICE: Reason = { code: 'ReloadInterrupted', isRepeated: true };
