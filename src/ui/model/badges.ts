/**
 * The state that the page displays for a file or a host. Each has its own icon, and a CSS class of the same name.
 * `edited`: the file was modified on its host. `held`: a safety check or an operator blocks its update.
 */
export type Badge = 'ok' | 'pending' | 'failed' | 'edited' | 'held' | 'offline';

export const BADGE_LABELS: Readonly<Record<Badge, string>> = {
  ok: 'in sync',
  pending: 'waiting',
  failed: 'failed',
  edited: 'edited by hand',
  held: 'held',
  offline: 'silent',
};

/** The most severe badge comes first. */
export const BADGES_BY_SEVERITY: readonly Badge[] = ['failed', 'offline', 'edited', 'held', 'pending', 'ok'];

export function mostSevere(badges: Iterable<Badge>): Badge {
  const all = new Set(badges);
  return BADGES_BY_SEVERITY.find((badge) => all.has(badge)) ?? 'ok';
}

const EDITED_BY_HAND = /^(?:it was )?edited by hand/;

/** Returns the badge of a file that its host reports as a problem. */
export function fileBadge({ state, reason }: { readonly state: string; readonly reason: string }): Badge {
  if (state === 'held') return EDITED_BY_HAND.test(reason) ? 'edited' : 'held';
  return state === 'failed' || reason !== '' ? 'failed' : 'ok';
}
