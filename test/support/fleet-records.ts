// The records of hosts that don't exist, as their daemons would write them.

import { createHash } from 'node:crypto';
import { type HostDetails, NO_DETAILS, storedDetails } from '../../src/fleet/hosts/details.ts';
import type { ListEntry } from '../../src/fleet/hosts/entries.ts';
import type { Host, Presence } from '../../src/fleet/hosts/list.ts';
import type { CommonReason } from '../../src/fleet/hosts/reason.ts';
import type { HostResources } from '../../src/fleet/hosts/resources.ts';
import type { HostSummary } from '../../src/fleet/hosts/summary.ts';
import { ALIVE_PREFIX, DETAILS_PREFIX, HOSTS_PREFIX, RESOURCES_PREFIX } from '../../src/fleet/keys.ts';
import { STATES } from '../../src/proto/render-status.ts';

export interface FakeHost {
  readonly name: string;
  readonly presence?: Presence;
  /** The paths of its resources. */
  readonly files?: readonly string[];
  /** The keys that each of them may read. */
  readonly subtrees?: readonly string[];
  /** The digests of their templates, by path. */
  readonly templates?: Readonly<Record<string, string>>;
  readonly sensitive?: readonly string[];
  readonly revision?: number;
  /** Its files that aren't up to date. */
  readonly problemFiles?: readonly ListEntry[];
  readonly details?: FakeDetails;
  readonly summary?: Partial<HostSummary>;
}

/** The other entries of a host's list, by kind, and the rest of its details. */
interface FakeDetails extends Partial<Omit<HostDetails, 'list'>> {
  /** Of conf.d. */
  readonly errors?: readonly string[];
  readonly staleLists?: readonly CommonReason[];
  readonly hooks?: readonly {
    name: string;
    state: NonNullable<ListEntry['hookState']>;
    reason: CommonReason;
  }[];
  readonly warnings?: readonly Pick<ListEntry, 'dest' | 'reason'>[];
  readonly skipped?: readonly string[];
  readonly problems?: readonly ListEntry[];
}

const hashOf = (value: object): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64url').slice(0, 8);

export function fakeRecords(fake: FakeHost): { host: Host; details: HostDetails; resources: HostResources } {
  const {
    name,
    presence = 'running',
    files = [],
    subtrees = ['/web'],
    sensitive = [],
    problemFiles = [],
  } = fake;
  const count = (state: string): number => problemFiles.filter((file) => file.state === state).length;
  const {
    errors = [],
    staleLists = [],
    hooks = [],
    warnings = [],
    skipped,
    problems = [],
    ...rest
  } = fake.details ?? {};
  const invalid = { code: 'ConfigInvalid', summary: 'the configuration has an error' };
  const skips = { code: 'KeysSkipped', message: 'keys are skipped' };
  const list: readonly ListEntry[] = [
    ...errors.map((message) => ({ dest: '', state: 'failed', reason: { ...invalid, message } }) as const),
    ...staleLists.map((reason) => ({ dest: '', state: 'failed', subject: reason.item, reason }) as const),
    ...problemFiles,
    ...hooks.map(({ name: dest, state, reason }) => ({ dest, state, reason, hookState: state })),
    ...warnings.map((warning) => ({ ...warning, state: 'warning' }) as const),
    ...(skipped ? [{ dest: '', state: 'warning', reason: skips, skipped } as const] : []),
    ...problems,
  ];
  const details: HostDetails = {
    ...NO_DETAILS,
    list,
    counts: {
      failed: count('failed'),
      blocked: count('blocked'),
      paused: count('paused'),
      pending: count('pending'),
    },
    hookCount: hooks.length,
    ...rest,
  };
  const resources = {
    files: files.map((dest) => ({ dest, subtrees, template: fake.templates?.[dest] })),
    hooks: [],
    truncated: false,
    sensitive,
  };
  const states = [...problemFiles, ...hooks].map(({ state }) => state);
  const summary: HostSummary = {
    state:
      errors.length > 0
        ? 'failed'
        : (STATES.find((one) => states.some((state) => state === one)) ?? 'up_to_date'),
    revision: fake.revision ?? 1,
    files: files.length,
    hooks: details.hookCount,
    problems: Object.values(details.counts).reduce((sum, one) => sum + one),
    warnings: warnings.length + (skipped?.length ?? 0),
    version: '1.0.0',
    digest: '3f2a9c1b7d40',
    details: hashOf(details) === hashOf(NO_DETAILS) ? '' : hashOf(details),
    resources: hashOf(resources),
    stopped: presence === 'stopped',
    ...fake.summary,
  };
  return { host: { name, presence, summary }, details, resources };
}

/** The keys of a host and their values, which have to be put with a lease. Undefined for a key that it doesn't have. */
export function fakeKeys(fake: FakeHost): ReadonlyMap<string, string | undefined> {
  const { host, details, resources } = fakeRecords(fake);
  const { name, presence, summary } = host;
  return new Map([
    [ALIVE_PREFIX + name, presence === 'running' ? '1' : undefined],
    [HOSTS_PREFIX + name, JSON.stringify(summary)],
    [
      DETAILS_PREFIX + name,
      summary?.details ? JSON.stringify({ hash: summary.details, ...storedDetails(details) }) : undefined,
    ],
    [RESOURCES_PREFIX + name, JSON.stringify({ hash: summary?.resources, ...resources })],
  ]);
}
