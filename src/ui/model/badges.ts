import type { HostState } from '../../fleet/index.ts';

/**
 * The state that the page displays for a file or a host. Each has its own icon, and a CSS class of the same name. That of
 * a file is `unknown` if the records of its host don't say. A host with a critical problem is `critical`.
 */
export type Badge = HostState | 'unknown' | 'critical';

/** The most severe badge comes first. */
export const BADGES_BY_SEVERITY: readonly Badge[] = [
  'critical',
  'failed',
  'offline',
  'blocked',
  'paused',
  'pending',
  'unknown',
  'stopped',
  'up_to_date',
];

export function mostSevere(badges: Iterable<Badge>): Badge {
  const all = new Set(badges);
  return BADGES_BY_SEVERITY.find((badge) => all.has(badge)) ?? 'up_to_date';
}
