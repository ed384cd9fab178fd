import { BADGES_BY_SEVERITY, type Badge } from './badges.ts';
import type { HostView } from './host.ts';

/** A hook, and the hosts on which it is in each state. */
export interface FleetHook {
  readonly name: string;
  readonly subtrees: readonly string[];
  /** The most severe state first. */
  readonly states: readonly { readonly badge: Badge; readonly hosts: readonly string[] }[];
}

/** Lists the hooks of all hosts, those with a problem first. Hooks with the same name and keys count as one. */
export function groupHooks(views: readonly HostView[]): readonly FleetHook[] {
  const hooks = new Map<string, Omit<FleetHook, 'states'> & { readonly hosts: Map<Badge, string[]> }>();
  for (const { host, isRunning, resources, details } of views)
    for (const { name, subtrees } of host.presence === 'stopped' ? [] : (resources?.hooks ?? [])) {
      const isListed =
        details !== undefined && details.list.filter((one) => one.hookState).length === details.hookCount;
      // The failure of an optional hook is only among the warnings of a summary.
      const isUpToDate = isListed || (host.summary?.state === 'up_to_date' && host.summary.warnings === 0);
      const state =
        details?.list.find((one) => one.dest === name && one.hookState)?.hookState ??
        (isUpToDate ? 'up_to_date' : 'unknown');
      const key = JSON.stringify([name, subtrees]);
      const hook = hooks.get(key) ?? { name, subtrees, hosts: new Map<Badge, string[]>() };
      const badge = isRunning ? state : 'unknown';
      hook.hosts.set(badge, [...(hook.hosts.get(badge) ?? []), host.name]);
      hooks.set(key, hook);
    }
  const hasFailed = ({ states }: FleetHook) =>
    Number(states.some(({ badge }) => badge === 'failed' || badge === 'blocked'));
  return [...hooks.values()]
    .map(({ name, subtrees, hosts }) => ({
      name,
      subtrees,
      states: BADGES_BY_SEVERITY.filter((badge) => hosts.has(badge)).map((badge) => ({
        badge,
        hosts: hosts.get(badge) ?? [],
      })),
    }))
    .sort((a, b) => hasFailed(b) - hasFailed(a) || a.name.localeCompare(b.name));
}
