// The records of hosts that don't exist, as their daemons would write them.

import { createHash } from 'node:crypto';
import { type HostDetails, NO_DETAILS, type ReportedFile } from '../../src/fleet/hosts/details.ts';
import type { Host, Presence } from '../../src/fleet/hosts/list.ts';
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
  readonly problemFiles?: readonly ReportedFile[];
  readonly details?: Partial<HostDetails>;
  readonly summary?: Partial<HostSummary>;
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
  const details: HostDetails = {
    ...NO_DETAILS,
    files: problemFiles,
    counts: {
      failed: count('failed'),
      blocked: count('blocked'),
      paused: count('paused'),
      pending: count('pending'),
    },
    hookCount: fake.details?.hooks?.length ?? 0,
    ...fake.details,
  };
  const resources = {
    files: files.map((dest) => ({ dest, subtrees, template: fake.templates?.[dest] })),
    hooks: [],
    truncated: false,
    sensitive,
  };
  const states = [...details.files, ...details.hooks].map(({ state }) => state);
  const summary: HostSummary = {
    state:
      details.errors.length > 0
        ? 'failed'
        : (STATES.find((one) => states.some((state) => state === one)) ?? 'up_to_date'),
    revision: fake.revision ?? 1,
    files: files.length,
    hooks: details.hookCount,
    problems: Object.values(details.counts).reduce((sum, one) => sum + one),
    warnings: details.warnings.length + details.skipped.length,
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
      summary?.details ? JSON.stringify({ hash: summary.details, ...details }) : undefined,
    ],
    [RESOURCES_PREFIX + name, JSON.stringify({ hash: summary?.resources, ...resources })],
  ]);
}
