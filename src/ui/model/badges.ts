/** The state that the page displays for a file or a host. Each has its own icon, and a CSS class of the same name. */
export type Badge = 'ok' | 'wait' | 'bad' | 'hand' | 'held' | 'gone';

export const BADGE_LABELS: Readonly<Record<Badge, string>> = {
  ok: 'in sync',
  wait: 'waiting',
  bad: 'failed',
  hand: 'edited by hand',
  held: 'held',
  gone: 'silent',
};

/** The most severe badge comes first. */
export const BADGES_BY_SEVERITY: readonly Badge[] = ['bad', 'gone', 'hand', 'held', 'wait', 'ok'];

export function mostSevere(badges: Iterable<Badge>): Badge {
  const all = new Set(badges);
  return BADGES_BY_SEVERITY.find((badge) => all.has(badge)) ?? 'ok';
}

const EDITED_BY_HAND = /^(?:it was )?edited by hand/;

/** Returns the badge of a file that its host reports as a problem. */
export function fileBadge({ state, reason }: { readonly state: string; readonly reason: string }): Badge {
  if (state === 'held') return EDITED_BY_HAND.test(reason) ? 'hand' : 'held';
  return state === 'failed' || reason !== '' ? 'bad' : 'ok';
}
