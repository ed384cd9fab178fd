import {
  buildReport,
  type Host,
  type HostDetails,
  type HostResources,
  type HostState,
  hostState,
  isSkipped,
} from '../../fleet/index.js';
import type { RenderStatusResponse } from '../../proto/generated/render.js';
import { stateName } from '../../proto/index.js';
import { cleanKey, inKeyRanges } from '../../render/backends/index.js';
import type { Badge } from './badges.js';
import {
  hostOccurrences,
  isCritical,
  isOfHost,
  listedOccurrences,
  type ShownOccurrence,
} from './occurrences.js';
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
  /** Set if the host's report may be outdated, because the store has no majority. Such a host doesn't count as running. */
  readonly isUnknown?: boolean;
  /** The host's problems, warnings and pending changes. */
  readonly occurrences: readonly ShownOccurrence[];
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
    occurrences: hostOccurrences(host.name, details),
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

/**
 * The hosts as they are now. The serving host's status is newer than its report, which is named `ownName`, and so takes
 * its place. Only the report may tell of files that the user can't see in the status.
 */
export function presentHosts(
  reported: readonly HostView[],
  status: RenderStatusResponse | undefined,
  ownName: string,
  hasMajority: boolean,
): readonly HostView[] {
  const views = hasMajority ? reported : reported.map(unknownHostView);
  if (status === undefined) return views;
  const own = views.find(({ host }) => host.name === ownName);
  if (own === undefined)
    return views.length === 0 || !hasMajority ? [localHostView(status), ...views] : views;
  const isPartial = status.hidden + status.hiddenHooks > 0;
  if (isPartial && hasMajority) return views;
  return views.map((view) => (view === own ? localHostView(status, own) : view));
}

function unknownHostView(view: HostView): HostView {
  return {
    ...toHostView({ ...view, details: undefined }),
    isRunning: false,
    isBehind: false,
    isUnknown: true,
  };
}

/** Derives the serving host's records from its status, which lists all files. A single member has no `stored` ones. */
function localHostView(status: RenderStatusResponse, stored?: HostView): HostView {
  const { summary, details, resources } = buildReport(status);
  const name = stored?.host.name ?? status.host;
  const unnamed = { version: '', digest: '', details: '', resources: '', stopped: false };
  const states = status.resources.map(({ dest, status }) => [dest, stateName(status)] as const);
  return {
    host: {
      ...stored?.host,
      name,
      presence: 'running',
      summary: { ...unnamed, ...stored?.host.summary, ...summary },
    },
    details,
    resources,
    isRunning: true,
    occurrences: hostOccurrences(name, details, listedOccurrences(name, status)),
    // Beside other hosts, the files of a for_each share one column.
    files: stored ? pathsOf(resources) : status.resources.map(({ dest }) => dest).sort(),
    isBehind: summary.state === 'pending' || details.counts.pending > 0,
    badges: new Map(states.filter(([, state]) => state !== 'up_to_date')),
    isComplete: true,
  };
}

/** The state of a host as a whole. */
export function viewState({ host, isUnknown }: HostView): HostState | 'unknown' {
  return isUnknown ? 'unknown' : hostState(host);
}

export function isOffline(view: HostView): boolean {
  return viewState(view) === 'offline';
}

/** The state of one of a host's files. */
export function fileBadge(view: HostView, dest: string): Badge {
  const { isRunning, files, badges, isComplete } = view;
  if (!isRunning) return viewState(view);
  return badges.get(dest) ?? badges.get(declaredPath(files, dest)) ?? (isComplete ? 'up_to_date' : 'unknown');
}

/** Returns what the badges of a host's files don't show about it; undefined if that is nothing. */
export function hostBadge(view: HostView): Badge | undefined {
  const { details, isRunning, isBehind, badges, occurrences } = view;
  if (!isRunning || (details === undefined && viewState(view) !== 'up_to_date')) return viewState(view);
  const others = occurrences.filter((one) => !badges.has(one.dest) && isOfHost(one));
  if (others.some(isCritical)) return 'critical';
  if (others.some(({ state, reason }) => state === 'failed' || (state === 'warning' && reason.isError)))
    return 'failed';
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
