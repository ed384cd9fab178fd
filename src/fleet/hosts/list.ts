import type { RenderHostResponse } from '../../proto/generated/render.ts';
import type { Entry } from '../api.ts';
import { ALIVE_PREFIX, HOSTS_PREFIX, MEMBERS_PREFIX } from '../keys.ts';
import { areOfOneProcess } from '../leases/lease-id.ts';
import { IgnoredRecord, NO_LEASE_REASON, parseRecord } from '../records/parse.ts';
import { type Release, ReleaseSchema } from './protocol.ts';
import { type HostSummary, HostSummarySchema } from './summary.ts';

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
  /** Set if the host is running, and the protocol of its present process is known. */
  readonly release?: Release;
}

export interface HostList {
  /** Sorted by name, with numbers in numeric order. */
  readonly hosts: readonly Host[];
  readonly ignored: readonly IgnoredRecord[];
}

/** What a daemon says about itself, for when its records don't. */
export type StartingHost = Pick<RenderHostResponse, 'name' | 'claimId' | 'version' | 'protocol'>;

export function startingHost({ name, version = '', protocol }: StartingHost): Host {
  return {
    name,
    presence: 'running',
    summary: undefined,
    ...(protocol !== undefined && { release: { version, protocol } }),
  };
}

/** The subtrees whose changes a stopped host misses, although its services go on using their keys. */
export function missedSubtrees({ presence, summary }: Host): readonly string[] {
  return (presence === 'stopped' && summary?.served) || [];
}

type HostEntry = Pick<Entry, 'key' | 'value' | 'lease' | 'modRevision'>;

/** Lists the hosts, given the keys of `alive/`, `hosts/` and `members/`. Other keys are skipped. */
export function listHosts(entries: Iterable<HostEntry>): HostList {
  const ignored: IgnoredRecord[] = [];
  const alive = new Set<string>();
  const stored = new Map<string, HostEntry>();
  const summaries = new Map<string, HostSummary | undefined>();
  const memberIds = new Map<string, string>();
  for (const entry of entries) {
    const { key, lease } = entry;
    if (key.startsWith(MEMBERS_PREFIX)) memberIds.set(key.slice(MEMBERS_PREFIX.length), entry.value);
    const isAliveKey = key.startsWith(ALIVE_PREFIX);
    if (!isAliveKey && !key.startsWith(HOSTS_PREFIX)) continue;
    stored.set(key, entry);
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
      const [report, claim] = [stored.get(HOSTS_PREFIX + name), stored.get(ALIVE_PREFIX + name)];
      const isCurrent = (report?.modRevision ?? 0) >= (claim?.modRevision ?? 0);
      const release =
        presence === 'running' &&
        isCurrent &&
        summaries.has(name) &&
        report &&
        claim &&
        releaseOf(summary, report, claim);
      const member = summary === undefined ? memberIds.get(name) : summary.member;
      return {
        name,
        presence,
        summary,
        ...(isCurrent && member && { member }),
        ...(memberIds.has(name) && { isRequired: true }),
        ...(release && { release }),
      };
    });
  return { hosts, ignored };
}

/** Undefined if the protocol is unknown. A summary that this version can't read may still name its release. */
function releaseOf(
  summary: HostSummary | undefined,
  report: HostEntry,
  claim: HostEntry,
): Release | undefined {
  const release = summary ?? parseRecord(ReleaseSchema, report);
  if (release instanceof IgnoredRecord) return undefined;
  const { version, protocol } = release;
  if (protocol !== undefined) return { version, protocol };
  // Builds of both protocols call themselves 0.1.0. Only those of the first name their process in the summary's lease.
  return version === '0.1.0' && areOfOneProcess(report.lease, claim.lease)
    ? { version, protocol: 1 }
    : undefined;
}
