import type { HostReport } from '../../fleet/index.js';
import { inKeyRanges } from '../../render/backends/index.js';
import type { Change, LocalStatus } from '../api/messages.js';
import { decoded } from './bytes.js';
import type { HostView } from './host.js';

/** How far a change has come. */
export interface Reach {
  /** The files of the serving host that may use the key. */
  readonly files: readonly string[];
  /** Number of hosts that have these files, or others that may use the key, and of those that have applied the change. */
  readonly hosts: number;
  readonly done: number;
  /** Hosts on which a file failed to take it. */
  readonly failed: readonly string[];
}

export function reachOf(
  { key: bytes, revision }: Pick<Change, 'key' | 'revision'>,
  { resources }: Pick<LocalStatus, 'resources'>,
  views: readonly HostView[],
): Reach {
  const key = decoded(bytes);
  const uses = ({ subtrees }: { readonly subtrees: readonly string[] }) =>
    key !== undefined && inKeyRanges(subtrees, key);
  const files = resources.filter(uses).map(({ dest }) => dest);
  // Many hosts have the same list of files.
  const lists = new Map<readonly string[], boolean>();
  const hasFile = (list: readonly string[]) => {
    const known = lists.get(list) ?? list.some((file) => files.includes(file));
    lists.set(list, known);
    return known;
  };
  const concerned = views.filter(
    ({ host }) =>
      host.isAlive &&
      host.report !== undefined &&
      (files.length > 0 ? hasFile(host.files) : uses(host.report)),
  );
  // A file whose version in use is newer has taken the change, whatever is wrong with it now.
  const lacking = ({ host: { report } }: HostView) =>
    (report?.files ?? []).filter((file) => file.revision < revision && uses(file));
  // A file isn't rendered for a key that its template doesn't read, so it seems to lack such a change too.
  const failed = concerned.filter((view) =>
    lacking(view).some(({ state, cause }) => state === 'failed' && revision >= (cause?.revision ?? 0)),
  );
  const hasTaken = (report: HostReport) =>
    (report.revision >= revision || !uses(report)) &&
    !report.waiting.some((file) => file.revision < revision && files.includes(file.dest));
  const isDone = (view: HostView) =>
    lacking(view).length === 0 && view.host.report && hasTaken(view.host.report);
  return {
    files,
    hosts: concerned.length,
    done: concerned.filter(isDone).length,
    failed: failed.map(({ host }) => host.name),
  };
}
