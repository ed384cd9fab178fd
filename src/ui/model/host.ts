import { buildReport, type FleetHost, listFiles } from '../../fleet/index.js';
import { inKeyRanges } from '../../render/backends/index.js';
import type { Change } from '../api/history.js';
import type { LocalStatus } from '../api/render.js';
import type { Badge } from './badges.js';
import { decodeUtf8 } from './bytes.js';

/** A host's report, prepared for display. */
export interface HostView {
  readonly host: FleetHost;
  /** Whether some of the host's files have a pending change. */
  readonly isBehind: boolean;
  /** The state of each file that isn't up to date. */
  readonly badges: ReadonlyMap<string, Badge>;
}

export function toHostView(host: FleetHost): HostView {
  const { files = [], waiting = [] } = host.report ?? {};
  return {
    host,
    isBehind: host.isAlive && waiting.length > 0,
    badges: new Map([
      ...waiting.map(({ dest }) => [dest, 'pending'] as const),
      ...files.map((file) => [file.dest, file.state] as const),
    ]),
  };
}

/** A single member writes no reports, so the page builds one from the status of its renderer. */
export function localHostView(name: string, status: LocalStatus): HostView {
  const report = buildReport(status, status.revision);
  return toHostView({ name, isAlive: true, report, files: listFiles(status) });
}

/** Returns the badge of the host itself; undefined if the host has applied everything. */
export function hostBadge({ host, isBehind }: HostView): Badge | undefined {
  if (!host.isAlive) return 'offline';
  const { errors = [], hooks = [] } = host.report ?? {};
  if (errors.length > 0 || hooks.some(({ state }) => state === 'failed')) return 'failed';
  return isBehind ? 'pending' : undefined;
}

/**
 * Returns the revision of the newest key change that the host has applied, so that up-to-date hosts all show the same
 * one. The reported revision may be lower, if later changes don't affect the host, or higher, because writing a report
 * also creates a revision. `changes` is sorted newest first.
 */
export function displayedRevision(
  { host: { report }, isBehind }: HostView,
  changes: readonly Change[],
): number {
  const { revision: reportedRevision = 0, subtrees = [], files = [], waiting = [] } = report ?? {};
  // A file that is not up to date is at an older revision than the host's other files.
  const revision = Math.min(
    reportedRevision,
    ...[...files, ...waiting].map((file) => file.revision || reportedRevision),
  );
  const newestRelevant = changes.find(({ key }) => inKeyRanges(subtrees, decodeUtf8(key) ?? ''));
  const isCurrent = !isBehind && revision >= (newestRelevant?.revision ?? 0);
  const newestApplied = isCurrent ? changes[0] : changes.find((change) => change.revision <= revision);
  return newestApplied?.revision ?? revision;
}
