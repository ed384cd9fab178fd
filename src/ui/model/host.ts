import type { FleetHost } from '../../fleet/index.js';
import { buildReport, listFiles } from '../../fleet/index.js';
import { inKeyRanges } from '../../render/backends/index.js';
import type { Change, LocalStatus } from '../api/messages.js';
import { decoded } from './bytes.js';
import { type Mark, markOf } from './marks.js';

/** What the page shows of a host. */
export interface HostView {
  readonly host: FleetHost;
  /** Some of its files are waiting. */
  readonly isBehind: boolean;
  /** The state of each file that isn't in sync. */
  readonly marks: ReadonlyMap<string, Mark>;
}

export function viewOf(host: FleetHost): HostView {
  const { files = [], waiting = [] } = host.report ?? {};
  return {
    host,
    isBehind: host.isAlive && waiting.length > 0,
    marks: new Map([
      ...waiting.map(({ dest }) => [dest, 'wait'] as const),
      ...files.map((file) => [file.dest, markOf(file)] as const),
    ]),
  };
}

/** A single member writes no reports, so the page makes one from the status of its renderer. */
export function localView(name: string, status: LocalStatus): HostView {
  const report = buildReport(status, status.revision);
  return viewOf({ name, isAlive: true, report, files: listFiles(status) });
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
  const { revision: reached = 0, subtrees = [], files = [], waiting = [] } = report ?? {};
  // A file that has failed, is held or waits is older than the rest.
  const revision = Math.min(reached, ...[...files, ...waiting].map((file) => file.revision || reached));
  const last = changes.find(({ key }) => inKeyRanges(subtrees, decoded(key) ?? ''));
  const isCurrent = !isBehind && revision >= (last?.revision ?? 0);
  const seen = isCurrent ? changes[0] : changes.find((change) => change.revision <= revision);
  return seen?.revision ?? revision;
}
