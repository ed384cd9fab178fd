/** What a reload group asks of a rollout, and what it reports back. The protocol between hosts is in fleet/. */
import type { Mirror } from '../../backends/index.js';
import type { Resource, Rollout } from '../../confdir/index.js';
import type { ServiceSpec } from '../../service/index.js';
import type { Reason, Warning } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import type { Result } from '../core/types.js';
import type { Replacement } from '../file/replacement.js';
import { describeReason } from '../status/messages.js';
import type { SlotRequest } from './rollout-slots.js';

/** Time until the files are replaced, apart from their checks. */
const STAGING_MS = 30_000;

/** How long after the request the files may still be swapped. Later, another host may get the slot too early. */
export function swapWithinMs(resources: readonly Resource[]): number {
  return STAGING_MS + Math.max(...resources.map(({ checkTimeoutMs }) => checkTimeoutMs));
}

/** `resources` are those of the whole group, and `keys` the ones that the replacements were rendered from. */
export function slotRequest(
  { name, parallel, healthyForMs }: Rollout,
  service: ServiceSpec,
  resources: readonly Resource[],
  replacements: readonly Replacement[],
  keys: Mirror,
): SlotRequest {
  const subtrees = [...new Set(replacements.flatMap(({ file }) => file.resource.subtrees))];
  const verifyMs = Math.max(...resources.map(({ verifyTimeoutMs }) => verifyTimeoutMs));
  const activationMs = service.reloadTimeoutMs + service.proofTimeoutMs + 2 * (service.probe?.timeoutMs ?? 0);
  return {
    rollout: name,
    revision: replacements.reduce((newest, replacement) => Math.max(newest, newestChange(replacement)), 0),
    observedRevision: keys.revision,
    watchedSince: keys.since,
    subtrees,
    keyCount: countStoredKeys(keys, subtrees),
    hasKeyChange: replacements.some(
      (replacement) => newestChange(replacement) > (replacement.file.record.value.applied?.revision ?? 0),
    ),
    parallel,
    // The service may have to load two configurations: the new one, and then the previous one.
    limitMs: swapWithinMs(resources) + verifyMs + 2 * activationMs + healthyForMs,
  };
}

/**
 * The `failure` with which a slot is released, from the results of the changes that it was acquired for. An unverified
 * change stays in place, but halts the rollout: nothing shows that it is safe for the other hosts.
 */
export function slotFailure(results: readonly Result[], unverified: Warning | undefined): string | undefined {
  const text = (dest: string, reason: Reason | Warning): string => `${dest}: ${describeReason(reason, dest)}`;
  for (const result of results)
    if ('reason' in result && stateOf(result.reason) === 'Failed') return text(result.dest, result.reason);
  const [first] = results;
  if (first === undefined || results.some(({ type }) => type !== 'written')) return undefined;
  return unverified === undefined ? '' : text(first.dest, unverified);
}

/** The revision of the newest change of a key that the file was rendered from. Deletions before the start aren't known. */
function newestChange({ file }: Replacement): number {
  return Math.max(file.renderer.dependencies?.newest ?? 0, file.changedRevision);
}

/** Counts the keys as the store does, which compares the numbers: it knows nothing of other layers or of clean names. */
function countStoredKeys(keys: Mirror, subtrees: readonly string[]): number {
  const store = keys.layers.find(({ origin }) => origin === keys.origin) ?? keys;
  return store.storedPairs(subtrees).length;
}
