import type { Host } from '../../fleet/hosts.js';
import { filesOf, reportOf } from '../../fleet/report.js';
import { selects } from '../../source/ranges.js';
import type { Change, LocalStatus } from '../api/messages.js';
import { decoded } from './bytes.js';
import { type Mark, markOf } from './marks.js';

/** What the page shows of a host. */
export interface HostView {
  readonly host: Host;
  /** Its name for requests about its files; '' is the serving host, which needs none if it writes no reports. */
  readonly address: string;
  /** A change that concerns the host's files hasn't been applied there yet. */
  readonly isBehind: boolean;
  /** The state of each file that isn't in sync. */
  readonly marks: ReadonlyMap<string, Mark>;
}

export function viewOf(host: Host, isBehind = false, waiting: readonly string[] = []): HostView {
  const troubled = host.report?.files ?? [];
  return {
    host,
    address: host.name,
    isBehind,
    marks: new Map([
      ...waiting.map((dest) => [dest, 'wait'] as const),
      ...troubled.map((file) => [file.dest, markOf(file)] as const),
    ]),
  };
}

/**
 * Finds the files that may lack a change on a host that is behind. Its report doesn't name them, so these are all of its
 * files, except those that the serving host has too, and whose keys haven't changed since the report.
 */
export function waitingFiles(
  changes: readonly Change[],
  resources: readonly Pick<LocalStatus['resources'][number], 'dest' | 'subtrees'>[],
): (host: Host) => readonly string[] {
  const keys = changes.map(({ key, revision }) => ({ key: decoded(key) ?? '', revision }));
  // A change that is no longer in the list is at most as new as the oldest one in it.
  const oldest = keys.at(-1)?.revision ?? 0;
  const changedAt = new Map(
    resources.map(({ dest, subtrees }) => [
      dest,
      keys.find(({ key }) => selects(subtrees, key))?.revision ?? oldest,
    ]),
  );
  return ({ files, report }) =>
    files.filter((dest) => (changedAt.get(dest) ?? Number.POSITIVE_INFINITY) > (report?.revision ?? 0));
}

/** A single member writes no reports, so the page makes one from the status of its renderer. */
export function localView(name: string, status: LocalStatus): HostView {
  const host = {
    name,
    isAlive: true,
    report: reportOf(status, status.revision),
    files: filesOf(status),
  };
  const waiting = status.resources.filter(({ state, lastError }) => state === 'pending' && lastError === '');
  const { marks } = viewOf(host);
  return {
    host,
    address: '',
    isBehind: waiting.length > 0,
    marks: new Map([...waiting.map(({ dest }) => [dest, 'wait'] as const), ...marks]),
  };
}

/** The mark of a host as a whole; undefined if it has applied everything. */
export function hostMark({ host, isBehind }: HostView): Mark | undefined {
  if (!host.isAlive) return 'gone';
  if ((host.report?.errors.length ?? 0) > 0) return 'bad';
  return isBehind ? 'wait' : undefined;
}

/**
 * The revision of the newest change of a key that the host has seen. Its report may name an earlier one, if later changes
 * don't concern it, or a later one, since reports have revisions too. `changes` begins with the newest.
 */
export function revisionOf({ host: { report }, isBehind }: HostView, changes: readonly Change[]): number {
  const { revision: reached = 0, subtrees = [], files = [] } = report ?? {};
  // A file that has failed or is held is older than the rest.
  const revision = Math.min(reached, ...files.map((file) => file.revision || reached));
  const last = changes.find(({ key }) => selects(subtrees, decoded(key) ?? ''));
  const isCurrent = !isBehind && revision >= (last?.revision ?? 0);
  const seen = isCurrent ? changes[0] : changes.find((change) => change.revision <= revision);
  return seen?.revision ?? revision;
}
