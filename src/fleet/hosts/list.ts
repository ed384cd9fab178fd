import type { Entry } from '../api.js';
import { ALIVE_PREFIX, HOSTS_PREFIX, MEMBERS_PREFIX } from '../keys.js';
import { IgnoredRecord, NO_LEASE_REASON, parseRecord } from '../records/parse.js';
import { type HostSummary, HostSummarySchema } from './summary.js';

/**
 * - `running`: its confetd reaches the store.
 * - `stopped`: its confetd has shut down cleanly.
 * - `offline`: it has crashed or is cut off. Its services may still run, with old files.
 */
export type Presence = 'running' | 'stopped' | 'offline';

export interface Host {
  readonly name: string;
  readonly presence: Presence;
  /** Undefined before its first report, or if that is ignored. */
  readonly summary: HostSummary | undefined;
  /** The host's last member ID, unless another process has taken the host's name since that was written. */
  readonly member?: string;
  /** Set if the host has managed files as a member. Drains and strict waits then count it until it is forgotten. */
  readonly isRequired?: boolean;
}

export interface HostList {
  /** Sorted by name, with numbers in numeric order. */
  readonly hosts: readonly Host[];
  readonly ignored: readonly IgnoredRecord[];
}

type HostEntry = Pick<Entry, 'key' | 'value' | 'lease' | 'modRevision'>;

/** Lists the hosts, given the keys of `alive/`, `hosts/` and `members/`. Other keys are skipped. */
export function listHosts(entries: Iterable<HostEntry>): HostList {
  const ignored: IgnoredRecord[] = [];
  const alive = new Set<string>();
  const revisions = new Map<string, number>();
  const summaries = new Map<string, HostSummary | undefined>();
  const memberIds = new Map<string, string>();
  for (const entry of entries) {
    const { key, lease } = entry;
    if (key.startsWith(MEMBERS_PREFIX)) memberIds.set(key.slice(MEMBERS_PREFIX.length), entry.value);
    const isAliveKey = key.startsWith(ALIVE_PREFIX);
    if (!isAliveKey && !key.startsWith(HOSTS_PREFIX)) continue;
    revisions.set(key, entry.modRevision);
    if (lease === 0n) ignored.push(new IgnoredRecord(key, NO_LEASE_REASON));
    else if (isAliveKey) alive.add(key.slice(ALIVE_PREFIX.length));
    else {
      // The lease shows that the host exists, even if this version can't read what it says.
      const summary = parseRecord(HostSummarySchema, entry);
      if (summary instanceof IgnoredRecord) ignored.push(summary);
      summaries.set(key.slice(HOSTS_PREFIX.length), summary instanceof IgnoredRecord ? undefined : summary);
    }
  }
  // A member that runs under another name answers under that one.
  const runningIds = new Set([...alive].map((name) => summaries.get(name)?.member));
  for (const [name, id] of memberIds) if (!alive.has(name) && runningIds.has(id)) memberIds.delete(name);
  const { compare } = new Intl.Collator('en', { numeric: true });
  const hosts = [...new Set([...alive, ...summaries.keys(), ...memberIds.keys()])]
    .sort(compare)
    .map((name): Host => {
      const summary = summaries.get(name);
      const presence = alive.has(name) ? 'running' : summary?.stopped === true ? 'stopped' : 'offline';
      const isCurrent =
        (revisions.get(HOSTS_PREFIX + name) ?? 0) >= (revisions.get(ALIVE_PREFIX + name) ?? 0);
      const member = summary === undefined ? memberIds.get(name) : summary.member;
      return {
        name,
        presence,
        summary,
        ...(isCurrent && member && { member }),
        ...(memberIds.has(name) && { isRequired: true }),
      };
    });
  return { hosts, ignored };
}
