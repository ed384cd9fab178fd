import type { ByteString } from '../../lib/index.js';
import { inKeyRanges } from '../../render/backends/index.js';
import type { LocalStatus } from '../api/render.js';
import { decodeUtf8 } from './bytes.js';
import { copiesOf } from './grid.js';
import { type HostView, readsKey } from './host.js';
import { findFile } from './paths.js';

/** How far a change has propagated to the hosts. */
export interface Propagation {
  /** The files that may use the key, on the host that serves this page. */
  readonly files: readonly string[];
  /** Number of live hosts that have these files or, if there are none, that may use the key. */
  readonly hosts: number;
  /** How many of those hosts have applied the change. */
  readonly done: number;
  /** Hosts on which a file failed to apply the change. */
  readonly failed: readonly string[];
}

export function changePropagation(
  { keys, revision }: { readonly keys: readonly ByteString[]; readonly revision: number },
  { resources }: Pick<LocalStatus, 'resources'>,
  views: readonly HostView[],
): Propagation {
  const names = keys.flatMap((key) => decodeUtf8(key) ?? []);
  const mayUseKey = ({ subtrees }: { readonly subtrees: readonly string[] }) =>
    names.some((name) => inKeyRanges(subtrees, name));
  const files = resources.filter(mayUseKey).map(({ dest }) => dest);
  const paths = copiesOf(files, views);
  // Many hosts share the same resources, so each are searched only once.
  const isAffectedByFiles = new Map<readonly string[], boolean>();
  const isAffected = (view: HostView) => {
    const cached =
      isAffectedByFiles.get(view.files) ??
      (files.length === 0
        ? readsKey(view, names)
        : findFile(view.files, paths) !== undefined &&
          (readsKey(view, names) || view.resources?.truncated === true));
    isAffectedByFiles.set(view.files, cached);
    return cached;
  };
  const affectedHosts = views.filter((view) => view.isRunning && isAffected(view));
  // A file whose applied revision is at least the change's has applied it, even if the file is failing now.
  const outdatedFiles = ({ details }: HostView) =>
    (details?.files ?? []).filter((file) => file.revision < revision && mayUseKey(file));
  // A file that began to fail after the change also has an older revision if its template doesn't read the key. So a
  // failure counts only if its cause isn't newer than the change.
  const failed = affectedHosts.filter((view) =>
    outdatedFiles(view).some(({ state, cause }) => state === 'failed' && revision >= (cause?.revision ?? 0)),
  );
  const isDone = (view: HostView) =>
    view.isComplete && (view.host.summary?.revision ?? 0) >= revision && outdatedFiles(view).length === 0;
  return {
    files,
    hosts: affectedHosts.length,
    done: affectedHosts.filter(isDone).length,
    failed: failed.map(({ host }) => host.name),
  };
}
