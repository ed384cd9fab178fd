import { buildReport, type FleetHost, type HostReport, isSkipped, listFiles } from '../../fleet/index.js';
import { cleanKey } from '../../render/backends/index.js';
import type { LocalStatus } from '../api/render.js';
import type { Badge } from './badges.js';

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

/** The names of the running hosts on which a template or a `for_each` leaves out a key. */
export function hostsThatSkip(views: readonly HostView[], key: string): readonly string[] {
  return views
    .filter(({ host }) => host.isAlive && isSkipped(host.report?.skipped ?? [], cleanKey(key)))
    .map(({ host }) => host.name);
}

/** Returns the badge of the host itself; undefined if the host has applied everything. */
export function hostBadge({ host, isBehind }: HostView): Badge | undefined {
  if (!host.isAlive) return 'offline';
  const { errors = [], hooks = [] } = host.report ?? {};
  if (errors.length > 0 || hooks.some(({ state }) => state === 'failed')) return 'failed';
  return isBehind ? 'pending' : undefined;
}

/**
 * Whether a host has processed a revision for all files that it doesn't list as pending. The reported revision stands
 * still while any file is pending, such as for a rollout slot. Such a host reports each change of that list at once.
 */
export function hasProcessed(report: HostReport, revision: number): boolean {
  return report.revision >= revision || (report.pending > 0 && report.pending === report.waiting.length);
}
