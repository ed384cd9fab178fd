import type { ByteString } from '../../lib/index.js';
import type { RenderStatusResponse } from '../../proto/generated/render.js';
import { inKeyRanges } from '../../render/backends/index.js';
import { decodeUtf8 } from '../api/bytes.js';
import { type HostView, readsKey } from './host.js';
import { findFile } from './paths.js';
import { copiesOf } from './places.js';
import { baseName } from './text.js';

/** How far a change has propagated to the hosts. */
export interface Propagation {
  /** Number of live hosts that have the files. */
  readonly hosts: number;
  /** How many of those hosts have applied the change. */
  readonly done: number;
  /** Hosts on which a file began to fail with the change. */
  readonly failed: readonly string[];
}

/** The serving host's files whose templates may read one of the keys. */
export function candidateFiles(
  keys: readonly ByteString[],
  status: Pick<RenderStatusResponse, 'resources'> | undefined,
): readonly string[] {
  const names = keys.flatMap((key) => decodeUtf8(key) ?? []);
  return (status?.resources ?? [])
    .filter(({ subtrees }) => names.some((name) => inKeyRanges(subtrees, name)))
    .map(({ dest }) => dest);
}

/** `files` are those of the serving host that the change is known to alter. */
export function changePropagation(
  { keys, revision }: { readonly keys: readonly ByteString[]; readonly revision: number },
  files: readonly string[],
  views: readonly HostView[],
): Propagation {
  const names = keys.flatMap((key) => decodeUtf8(key) ?? []);
  const paths = copiesOf(files, views);
  // Many hosts share the same resources, so each are searched only once.
  const isAffectedByFiles = new Map<readonly string[], boolean>();
  const isAffected = (view: HostView) => {
    const cached =
      isAffectedByFiles.get(view.files) ??
      (findFile(view.files, paths) !== undefined &&
        (readsKey(view, names) || view.resources?.truncated === true));
    isAffectedByFiles.set(view.files, cached);
    return cached;
  };
  const affectedHosts = views.filter((view) => view.isRunning && isAffected(view));
  // A file has applied the changes up to its revision, unless its problem began with one of them, as a failed reload does.
  const isOutdated = ({ details }: HostView) =>
    details?.files.some(
      (file) =>
        paths.has(file.dest) &&
        (file.revision < revision || (file.cause !== undefined && file.cause.revision <= revision)),
    );
  const isDone = (view: HostView) =>
    view.isComplete && (view.host.summary?.revision ?? 0) >= revision && !isOutdated(view);
  const failed = views.filter(
    ({ isRunning, details }) =>
      isRunning &&
      details?.files.some(({ state, cause }) => state === 'failed' && cause?.revision === revision),
  );
  return {
    hosts: affectedHosts.length,
    done: affectedHosts.filter(isDone).length,
    failed: failed.map(({ host }) => host.name),
  };
}

/** Returns '' if no host is known to have a file that the change alters. */
export function describePropagation({ hosts, done }: Propagation, files: readonly string[]): string {
  if (hosts === 0) return '';
  const name = files.length === 1 ? baseName(files[0] ?? '') : `${files.length} files`;
  if (done === 0) return `not yet in ${name}`;
  return hosts === 1 ? name : `${name} on ${done < hosts ? `${done} of ` : ''}${hosts} hosts`;
}
