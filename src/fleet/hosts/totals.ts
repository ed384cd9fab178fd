// What `status` and the page say about all hosts, from their summaries alone.

import { groupBy } from '../../lib/index.ts';
import { plural } from '../../lib/text/index.ts';
import { stateText } from '../../proto/index.ts';
import type { Host } from './list.ts';

/** The most severe first. */
export const HOST_STATES = [
  'failed',
  'blocked',
  'offline',
  'paused',
  'pending',
  'stopped',
  'up_to_date',
] as const;
export type HostState = (typeof HOST_STATES)[number];

/** A host that runs but has no usable summary is pending: nothing says that it is up to date. */
export function hostState({ presence, summary }: Host): HostState {
  return presence === 'running' ? (summary?.state ?? 'pending') : presence;
}

/** Sorts hosts by {@link HOST_STATES}, and keeps their order otherwise. */
export function bySeverity(hosts: readonly Host[]): readonly Host[] {
  return HOST_STATES.flatMap((state) => hosts.filter((host) => hostState(host) === state));
}

/** Such as `30 hosts: 1 failed, 29 up to date`. */
export function describeTotals(states: readonly HostState[]): string {
  const counts = HOST_STATES.flatMap((state) => {
    const { length } = states.filter((other) => other === state);
    return length === 0 ? [] : `${length} ${stateText(state)}`;
  });
  return `${plural(states.length, 'host')}: ${counts.join(', ')}`;
}

/** The hosts that have one version of confetd, or one digest. */
export interface Variant {
  readonly value: string;
  readonly hosts: readonly string[];
}

/**
 * Groups the hosts that aren't stopped by a field of their summaries. The most common value comes first. A host without
 * files and hooks, such as a member that only holds the keys, has no configuration to compare.
 */
export function variantsOf(hosts: readonly Host[], field: 'version' | 'digest'): readonly Variant[] {
  const known = hosts.filter(
    ({ presence, summary }) =>
      presence !== 'stopped' &&
      summary?.[field] &&
      (field === 'version' || summary.files + summary.hooks > 0),
  );
  return [...groupBy(known, ({ summary }) => summary?.[field] ?? '')]
    .map(([value, same]) => ({ value, hosts: same.map(({ name }) => name) }))
    .sort((a, b) => b.hosts.length - a.hosts.length);
}
