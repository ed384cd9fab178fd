/**
 * What files and hooks share to tell keys that were lost from keys that were deleted. Nothing has I/O or a clock.
 *
 * `loss.ts` decides whether keys are lost, and `layers.ts` examines the entries of `keys` in each layer for it. What
 * follows from a loss is in `desired/key-guard.ts` for a file, and in `hooks/guarded-feed.ts` for a hook.
 * `lease-guard.ts` detects leases that expire together, only for files with `keep_expired`.
 */

export {
  backendOf,
  countKeys,
  entryIn,
  entryName,
  filteringOf,
  hasHistory,
  hasKeys,
  isLocal,
  isVault,
  populatedIn,
  wasPopulated,
} from './layers.ts';
export { type KeyReaders, LeaseGuard, type Outage } from './lease-guard.ts';
export { type Evidence, isLost, overlaps, unexplainedDeletions } from './loss.ts';
