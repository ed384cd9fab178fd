import { hash } from 'node:crypto';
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
export function recordRefusal(targets: readonly Target[], splits: boolean, { ports }: PassContext): void {
  const at = ports.clock.wallMs();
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

/** Why the new file isn't in use, and what to do about it. */
export function refusalReason({ state: { service, swap }, resource }: Target): string {
  const advice = `It is tried again after a change, or with confetctl render retry ${resource.dest}`;
  if (service === undefined) return `its service has refused the new file\n${advice}`;
  const { name, restored } = service;
  if (swap !== undefined)
    return `${name} refused the new file: ${serviceWords(service)}\nThe previous one can't be restored: the log says why. This is tried again`;
  return restored?.status === 'rejected'
    ? `${name} refused the new file: ${serviceWords(service)}\nIt refuses the previous one as well, which was restored: ${serviceWords(restored)}\n${advice}`
    : `${name} refused the new file, and the previous one was restored: ${serviceWords(service)}\n${advice}`;
}

/** The reason for what a service did, followed by its own last lines. */
export function serviceWords({ reason, output }: Pick<ServiceOutcome, 'reason' | 'output'>): string {
  return output === '' ? reason : `${reason}\n${output}`;
}

/** Whether the service has refused these contents, and nothing has changed since that could help. */
export function isRefused(target: Target, sha256: string, { pass, ports }: PassContext): boolean {
  const { refused } = target.state;
  // A one-shot run was told to write the file now.
  if (refused === undefined || !pass.postponesReloads || target.triesRefused === 'now') return false;
  if (refused.digest !== digestOf(target, sha256)) return false;
  return !isTriedAgain(target) || restMs(refused, ports.clock.wallMs()) > 0;
}

/** Milliseconds until refused contents are tried again; undefined if only a change or an operator causes that. */
export function refusalRetryMs(target: Target, { ports }: PassContext): number | undefined {
  const { refused } = target.state;
  return refused && isTriedAgain(target) ? restMs(refused, ports.clock.wallMs()) : undefined;
}

function isTriedAgain({ state, triesRefused }: Target): boolean {
  return triesRefused !== 'no' || state.refused?.isShared === true;
}

/** Makes refused files due again after other files of their service have changed: they may have lacked that. */
export function retryRefused(group: ReloadGroup, written: ReadonlySet<Target>, { ports }: PassContext): void {
  if (written.size === 0) return;
  for (const target of group.involved) {
    const { refused } = target.state;
    if (refused === undefined || target.phase !== 'failed' || written.has(target)) continue;
    if (target.triesRefused === 'no') target.triesRefused = 'after rest';
    if (restMs(refused, ports.clock.wallMs()) === 0) group.add(target);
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
