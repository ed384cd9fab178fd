import {
  buildReport,
  type Host,
  type HostDetails,
  type HostResources,
  hostState,
  isSkipped,
} from '../../fleet/index.js';
import { isInvalidList, stateName } from '../../proto/index.js';
import { cleanKey, inKeyRanges } from '../../render/backends/index.js';
import type { LocalStatus } from '../api/render.js';
import type { Badge } from './badges.js';
import { declaredPath } from './paths.js';

/** A host's records. `details` and `resources` are undefined unless the page has read them. */
export interface HostRecords {
  readonly host: Host;
  readonly details: HostDetails | undefined;
  readonly resources: HostResources | undefined;
}

/** A host's records, prepared for display. */
export interface HostView extends HostRecords {
  readonly isRunning: boolean;
  /** The paths of its resources; see paths.ts. Hosts with the same resources share the array. */
  readonly files: readonly string[];
  /** Whether some of its files have a pending change. */
  readonly isBehind: boolean;
  /** The state of each file that is known not to be up to date. */
  readonly badges: ReadonlyMap<string, Badge>;
  /** Whether all other files are up to date. */
  readonly isComplete: boolean;
}

const NO_FILES: readonly string[] = [];
const pathsCache = new WeakMap<HostResources, readonly string[]>();

export function toHostView({ host, details, resources }: HostRecords): HostView {
  const isRunning = host.presence === 'running';
  const listed = details?.files ?? [];
  return {
    host,
    details,
    resources,
    isRunning,
    files: resources === undefined ? NO_FILES : pathsOf(resources),
    isBehind: isRunning && (hostState(host) === 'pending' || Boolean(details?.counts.pending)),
    badges: new Map(listed.map(({ dest, state }) => [dest, state])),
    isComplete: host.summary?.problems === listed.length,
  };
}

function pathsOf(resources: HostResources): readonly string[] {
  const paths = pathsCache.get(resources) ?? resources.files.map(({ dest }) => dest);
  pathsCache.set(resources, paths);
  return paths;
}

/** A single member writes no records, so the page derives them from the status of its renderer, which lists all files. */
export function localHostView(name: string, status: LocalStatus): HostView {
  const { summary, details, resources } = buildReport(status);
  const unnamed = { version: '', digest: '', details: '', resources: '', stopped: false };
  const states = status.resources.map(({ dest, status }) => [dest, stateName(status)] as const);
  return {
    host: { name, presence: 'running', summary: { ...summary, ...unnamed } },
    details,
    resources,
    isRunning: true,
    files: status.resources.map(({ dest }) => dest).sort(),
    isBehind: details.counts.pending > 0,
    badges: new Map(states.filter(([, state]) => state !== 'up_to_date')),
    isComplete: true,
  };
}

/** The state of one of a host's files. */
export function fileBadge({ host, isRunning, files, badges, isComplete }: HostView, dest: string): Badge {
  if (!isRunning) return hostState(host);
  return badges.get(dest) ?? badges.get(declaredPath(files, dest)) ?? (isComplete ? 'up_to_date' : 'unknown');
}

/** Returns what the badges of a host's files don't show about it; undefined if that is nothing. */
export function hostBadge({ host, details, isRunning, isBehind }: HostView): Badge | undefined {
  if (!isRunning) return hostState(host);
  if (details === undefined && hostState(host) !== 'up_to_date') return hostState(host);
  const { errors = [], hooks = [], warnings = [] } = details ?? {};
  if (warnings.some(({ reason }) => isInvalidList(reason))) return 'failed';
  if (errors.length > 0 || hooks.some(({ state }) => state === 'failed')) return 'failed';
  return isBehind ? 'pending' : undefined;
}

/** The names of the running hosts on which a template or a `for_each` leaves out a key. */
export function hostsThatSkip(views: readonly HostView[], key: string): readonly string[] {
  return views
    .filter(({ isRunning, details }) => isRunning && isSkipped(details?.skipped ?? [], cleanKey(key)))
    .map(({ host }) => host.name);
}

/** Whether one of a host's files may read one of these keys, as far as its resources are known. */
export function readsKey({ resources }: HostView, keys: readonly string[]): boolean {
  return resources?.files.some(({ subtrees }) => keys.some((key) => inKeyRanges(subtrees, key))) === true;
}
