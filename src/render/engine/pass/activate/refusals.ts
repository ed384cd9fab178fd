import { hash } from 'node:crypto';
import type { Reason, Warning } from '../../core/reasons.js';
import { refusalRestMs } from '../../schedule/pacing.js';
import type { ReloadGroup } from '../../schedule/reload-group.js';
import type { Refusal, ServiceOutcome } from '../../target/record.js';
import { fingerprint, type Target } from '../../target/target.js';
import type { PassContext } from '../context.js';

/** Contents that were refused this often aren't tried again only because other files may have been the reason. */
const MAX_SHARED = 10;

/**
 * Records that the service has refused the files that were swapped in, and has to reload once the previous ones are
 * restored. If `splits` is set, several files are tried again in halves, since one of them is enough for a refusal.
 */
export function recordRefusal(targets: readonly Target[], splits: boolean, { deps }: PassContext): void {
  const at = deps.clock.wallMs();
  for (const [index, target] of targets.entries()) {
    const { state } = target;
    if (state.swap === undefined) continue;
    state.swap = { ...state.swap, reloadBefore: 'pending' };
    const digest = digestOf(target, state.swap.sha256);
    const before = state.refused?.digest === digest ? state.refused.times : 0;
    const isShared = splits && targets.length > 1 && before < MAX_SHARED;
    // The second half rests for twice as long as the first one.
    const times = before + (isShared && index >= targets.length / 2 ? 2 : 1);
    state.refused = { digest, at, times, isShared };
    target.triesRefused = 'no';
  }
}

/** Whether the file in place is the previous one, because the service has refused the new one. */
export function isRestored({ state }: Target): boolean {
  return state.swap === undefined && state.refused !== undefined;
}

/** Whether the service has refused the file in place, and it could not be restored. */
export function isRefusedInPlace(target: Target, context: PassContext): boolean {
  const { swap } = target.state;
  return swap !== undefined && isRefused(target, swap.sha256, context);
}

/** Why the new file isn't in use. */
export function refusalReason({ state: { service, swap }, resource }: Target): Reason {
  // The record of the service is missing only if the saved state was damaged.
  const name = service?.name ?? resource.service?.name ?? '';
  const restored = swap === undefined ? service?.restored : undefined;
  return {
    code: 'ServiceRejected',
    ...responseOf(name, service ?? { reason: 'its reason was not saved', output: '' }),
    rolledBack: swap === undefined,
    cause:
      restored?.status === 'rejected' ? { code: 'ServiceFailed', ...responseOf(name, restored) } : undefined,
  };
}

/** The fields with which a reason says what a service did. */
export function responseOf(service: string, { reason, output }: Pick<ServiceOutcome, 'reason' | 'output'>) {
  return { service, detail: reason, output };
}

/** What the last change of a file leaves open, although the file is in place. */
export function serviceWarning({ state: { service } }: Target): Warning | undefined {
  return service && activationWarning(service.name, service.restored ?? service);
}

/** Undefined if the service has loaded its files, or has rejected them. */
export function activationWarning(
  service: string,
  { status, reason: detail }: Pick<ServiceOutcome, 'status' | 'reason'>,
): Warning | undefined {
  if (status === 'stopped') return { code: 'NotRunning', service, detail };
  return status === 'unverified' ? { code: 'Unverified', service, detail } : undefined;
}

/** Whether the service has refused these contents, and nothing has changed since that could help. */
export function isRefused(target: Target, sha256: string, { pass, deps }: PassContext): boolean {
  const { refused } = target.state;
  // A one-shot run was told to write the file now.
  if (refused === undefined || !pass.postponesReloads || target.triesRefused === 'now') return false;
  if (refused.digest !== digestOf(target, sha256)) return false;
  return !isTriedAgain(target) || restMs(refused, deps.clock.wallMs()) > 0;
}

/** Milliseconds until refused contents are tried again; undefined if only a change or an operator causes that. */
export function refusalRetryMs(target: Target, { deps }: PassContext): number | undefined {
  const { refused } = target.state;
  return refused && isTriedAgain(target) ? restMs(refused, deps.clock.wallMs()) : undefined;
}

function isTriedAgain({ state, triesRefused }: Target): boolean {
  return triesRefused !== 'no' || state.refused?.isShared === true;
}

/** Makes refused files due again after other files of their service have changed: they may have lacked that. */
export function retryRefused(group: ReloadGroup, written: ReadonlySet<Target>, { deps }: PassContext): void {
  if (written.size === 0) return;
  for (const target of group.involved) {
    const { refused } = target.state;
    if (refused === undefined || target.phase !== 'Failed' || written.has(target)) continue;
    if (target.triesRefused === 'no') target.triesRefused = 'after rest';
    if (restMs(refused, deps.clock.wallMs()) === 0) group.add(target);
  }
}

/** Refused contents aren't tried again too soon, even if other files have changed: some services end because of them. */
function restMs({ at, times }: Refusal, nowMs: number): number {
  // If the wall clock was set back, `at` says nothing.
  return nowMs < at ? 0 : Math.max(0, at + refusalRestMs(times) - nowMs);
}

/** Changes with the contents and with everything that the resource says. */
function digestOf({ resource }: Target, sha256: string): string {
  return hash('sha256', `${fingerprint(resource)}\n${sha256}`);
}
