import type { ComponentChildren } from 'preact';
import type { Badge } from '../model/badges.ts';

const STROKED = { fill: 'none', stroke: 'currentColor', 'stroke-width': 1.6 } as const;
const FILLED = { fill: 'currentColor', 'fill-rule': 'evenodd' } as const;

const QUESTION_MARK = {
  ...STROKED,
  d: 'M5.2 6a2.8 2.8 0 1 1 4.2 2.4C8.4 9 8 9.4 8 10.5M8 12.4v1.6',
} as const;

const ICON_PATHS = {
  up_to_date: { ...STROKED, d: 'M3.5 8.5l3 3 6-7' },
  pending: {
    ...STROKED,
    d: 'M13.2 8a5.2 5.2 0 1 1-10.4 0 5.2 5.2 0 1 1 10.4 0',
    'stroke-dasharray': '2.6 1.5',
  },
  failed: {
    ...FILLED,
    d: 'M1 1h14v14H1zM4.2 5.6L6.6 8l-2.4 2.4 1.4 1.4L8 9.4l2.4 2.4 1.4-1.4L9.4 8l2.4-2.4-1.4-1.4L8 6.6 5.6 4.2z',
  },
  blocked: { ...FILLED, d: 'M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1zM4 7h8v2H4z' },
  offline: QUESTION_MARK,
  unknown: QUESTION_MARK,
  stopped: { ...STROKED, d: 'M4 4h8v8H4z' },
  warning: { ...FILLED, d: 'M8 1l7.5 13.5H.5zM7.2 6v4h1.6V6zM7.2 11.2v1.6h1.6v-1.6z' },
  critical: { ...FILLED, d: 'M5 1h6l4 4v6l-4 4H5l-4-4V5zM7.1 4v5h1.8V4zM7.1 10.3V12h1.8v-1.7z' },
  paused: { ...FILLED, d: 'M4 3h2.8v10H4zM9.2 3H12v10H9.2z' },
} as const;

/** The icon of a badge, without a label. */
export function BadgeIcon({
  badge,
  colored = false,
}: {
  readonly badge: Badge | 'warning';
  readonly colored?: boolean;
}) {
  return (
    <svg class={colored ? badge : undefined} viewBox="0 0 16 16" aria-hidden="true">
      <path {...ICON_PATHS[badge]} />
    </svg>
  );
}

/** A badge: its icon, followed by a label. */
export function StatusBadge({
  badge,
  children,
}: {
  readonly badge: Badge | 'warning';
  readonly children: ComponentChildren;
}) {
  return (
    <span class={`badge ${badge}`}>
      <BadgeIcon badge={badge} />
      {children}
    </span>
  );
}
