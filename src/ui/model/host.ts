import { cleanKey, inKeyRanges } from '../../backends/index.ts';
import {
  countedState,
  type HostResources,
  type HostState,
  hostState,
  isOfHost,
  isSkipped,
  type JoinedHost,
  type ReportedProblem,
} from '../../fleet/index.ts';
import { plural } from '../../lib/text/index.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { type State, stateName } from '../../proto/index.ts';
import type { Badge } from './badges.ts';
import { declaredPath, isDeclared } from './paths.ts';

/** A host's records, prepared for display. */
export interface HostView extends JoinedHost {
  readonly isRunning: boolean;
  /** Set if the host's report may be outdated, because the store has no majority. Such a host doesn't count as running. */
  readonly isUnknown: boolean;
  /** The paths of its resources; see paths.ts. Hosts with the same resources share the array. */
  readonly files: readonly string[];
  /** Whether some of its files have a pending change. */
  readonly isBehind: boolean;
  /** The state of each file that is known not to be up to date. */
  readonly badges: ReadonlyMap<string, State>;
  /** Whether all other files are up to date. */
  readonly isComplete: boolean;
  /** The files that only the host's status names, as it does the items of a `for_each`. */
  readonly listed: ReadonlySet<string>;
}

const NO_FILES: readonly string[] = [];
const pathsCache = new WeakMap<HostResources, readonly string[]>();

interface ViewOptions {
  readonly hasMajority?: boolean;
  /** True if the serving host has no report. Beside other hosts, the files of a for_each share one column. */
  readonly isAlone?: boolean;
  /** For the serving host: its status, even if that hides files from this user. */
  readonly visible?: RenderStatusResponse | undefined;
}

export function toHostView(joined: JoinedHost, options: ViewOptions = {}): HostView {
  const { hasMajority = true, isAlone = false, visible = joined.status } = options;
  const { host, details, resources, status } = joined;
  const isUnknown = !hasMajority && status === undefined;
  const isRunning = host.presence === 'running' && !isUnknown;
  // Unlike a report, a status has all files that the user may see.
  const states = visible?.resources.map(({ dest, status }) => ({ dest, state: stateName(status) }));
  const outdated =
    states?.filter(({ state }) => state !== 'up_to_date') ??
    joined.problems.flatMap(({ dest, name, state }) =>
      name === undefined || state === 'warning' ? [] : { dest, state },
    );
  const declared = resources === undefined ? NO_FILES : pathsOf(resources);
  return {
    ...joined,
    isRunning,
    isUnknown,
    files: status && states && isAlone ? states.map(({ dest }) => dest).sort() : declared,
    isBehind: isRunning && (hostState(host) === 'pending' || Boolean(details?.counts.pending)),
    badges: new Map(outdated.map(({ dest, state }) => [dest, state])),
    isComplete: status !== undefined || host.summary?.problems === outdated.length,
    listed: new Set(states?.map(({ dest }) => dest)),
  };
}

function pathsOf(resources: HostResources): readonly string[] {
  const paths = pathsCache.get(resources) ?? resources.files.map(({ dest }) => dest);
  pathsCache.set(resources, paths);
  return paths;
}

/** The state of a host as a whole. */
export function viewState({ host, isUnknown }: HostView): HostState | 'unknown' {
  return isUnknown ? 'unknown' : hostState(host);
}

export function isOffline(view: HostView): boolean {
  return viewState(view) === 'offline';
}

/** The state of a file on a host; `unknown` if the host doesn't say that it has the file. */
export function fileBadge(view: HostView, dest: string): Badge {
  const { isRunning, files, badges, isComplete, listed } = view;
  if (!isRunning) return viewState(view);
  const isUpToDate = listed.has(dest) || (isComplete && isDeclared(files, dest));
  return badges.get(dest) ?? badges.get(declaredPath(files, dest)) ?? (isUpToDate ? 'up_to_date' : 'unknown');
}

/** Whether a file or a hook is working on a change. That includes one that has failed, and is trying the repair. */
export function isChanging({ resources, hooks }: RenderStatusResponse): boolean {
  return [...resources, ...hooks].some(
    ({ status }) => stateName(status) === 'pending' || status?.triesNewerChange,
  );
}

/** Such as "2 files and 1 hook": what the host's status hides from this user; '' if nothing. */
export function describeHidden({ status }: HostView): string {
  const {
    hidden = 0,
    hiddenHooks = 0,
    configErrorCount = 0,
    configErrors = [],
    problems = [],
  } = status ?? {};
  // The count includes the errors that are the reason of a file or a hook.
  const hasHiddenError =
    configErrorCount > 0 && hidden + hiddenHooks + configErrors.length + problems.length === 0;
  const parts = [
    hidden && plural(hidden, 'file'),
    hiddenHooks && plural(hiddenHooks, 'hook'),
    hasHiddenError && 'conf.d',
  ];
  return parts.filter(Boolean).join(' and ');
}

/** Returns what the badges of a host's files don't show about it; undefined if that is nothing. */
export function hostBadge(view: HostView): Badge | undefined {
  const { details, isRunning, isBehind, badges, problems } = view;
  if (!isRunning || (details === undefined && viewState(view) !== 'up_to_date')) return viewState(view);
  const others = problems.filter((one) => !badges.has(one.dest) && isOfHost(one));
  if (others.some(isCritical)) return 'critical';
  if (others.map(countedState).includes('failed')) return 'failed';
  return isBehind ? 'pending' : undefined;
}

export function isCritical({ reason }: ReportedProblem): boolean {
  return reason.severity === 'critical';
}

/** The names of the running hosts on which a template or a `for_each` leaves out a key. */
export function hostsThatSkip(views: readonly HostView[], key: string): readonly string[] {
  return views
    .filter(({ isRunning, problems }) => isRunning && problems.some((one) => isSkipped(one, cleanKey(key))))
    .map(({ host }) => host.name);
}

/** Whether one of a host's files may read one of these keys, as far as its resources are known. */
export function readsKey({ resources }: HostView, keys: readonly string[]): boolean {
  return resources?.files.some(({ subtrees }) => keys.some((key) => inKeyRanges(subtrees, key))) === true;
}
