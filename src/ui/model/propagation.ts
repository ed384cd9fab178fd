import { inKeyRanges, inSubtrees } from '../../backends/index.ts';
import { type HostProblem, isUnconfirmed, missedSubtrees } from '../../fleet/index.ts';
import { fails, findingOf } from '../../grading/index.ts';
import type { ByteString } from '../../lib/index.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { decodeUtf8 } from '../api/bytes.ts';
import { type HostView, readsKey } from './host.ts';
import { findFile } from './paths.ts';
import { copiesOf } from './places.ts';
import { isFile } from './problems.ts';
import { baseName } from './text.ts';

/** How far a change has propagated to the hosts. */
export interface Propagation {
  /** Number of hosts that have the files, and aren't stopped or have left a service running with the keys. */
  readonly hosts: number;
  /** How many of those hosts have applied the change. */
  readonly done: number;
  /** Hosts on which a file began to fail with the change. */
  readonly failed: readonly string[];
  /** What else is wrong with those files, or with the hooks of the keys. What would fail `put --wait` comes first. */
  readonly findings: readonly HostProblem[];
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
  const isCounted = ({ host }: HostView) =>
    host.presence !== 'stopped' || names.some((name) => inSubtrees(missedSubtrees(host), name));
  const affectedHosts = views.filter((view) => isCounted(view) && isAffected(view));
  // A file has applied the changes up to its revision, unless its problem began with one of them, as a failed reload does.
  const isOutdated = ({ problems }: HostView) =>
    problems.some(
      ({ dest, revision: applied = revision, cause }) =>
        paths.has(dest) && (applied < revision || (cause !== undefined && cause.revision <= revision)),
    );
  const isDone = (view: HostView) =>
    view.isComplete && (view.host.summary?.revision ?? 0) >= revision && !isOutdated(view);
  const failed = views.filter(
    ({ isRunning, problems }) =>
      isRunning && problems.some(({ state, cause }) => state === 'failed' && cause?.revision === revision),
  );
  const findings = views.flatMap(({ isRunning, problems, resources }) => {
    const hooks = resources?.hooks.filter(({ subtrees }) =>
      names.some((name) => inKeyRanges(subtrees, name)),
    );
    const isConcerned = ({ dest, state, cause }: HostProblem) =>
      paths.has(dest)
        ? state === 'warning' || (state === 'failed' && cause === undefined)
        : state !== 'pending' && hooks?.some(({ name }) => name === dest);
    return isRunning ? problems.filter((one) => isConcerned(one) && isFinding(one)) : [];
  });
  return {
    findings: findings.toSorted((a, b) => Number(fails(b, 'change')) - Number(fails(a, 'change'))),
    hosts: affectedHosts.length,
    done: affectedHosts.filter(isDone).length,
    failed: failed.map(({ host }) => host.name),
  };
}

/** A skipped value may be somebody else's: see `hostsThatSkip`. */
function isFinding(problem: HostProblem): boolean {
  if (findingOf(problem, 'change') === 'skipped') return false;
  return fails(problem, 'change') || (isUnconfirmed(problem.reason) && !problem.reason.isExpected);
}

/** Such as "hook purge#1 is paused". */
export function describeFinding({ dest, state, reason }: HostProblem): string {
  if (isFile(dest)) return reason.summary || 'there is a problem';
  return `hook ${dest} ${state === 'failed' ? 'has' : 'is'} ${state}`;
}

/** Returns '' if no host is known to have a file that the change alters. */
export function describePropagation(
  { hosts, done }: Pick<Propagation, 'hosts' | 'done'>,
  files: readonly string[],
): string {
  if (hosts === 0) return '';
  const name = files.length === 1 ? baseName(files[0] ?? '') : `${files.length} files`;
  if (done === 0) return `not yet in ${name}`;
  return hosts === 1 ? name : `${name} on ${done < hosts ? `${done} of ` : ''}${hosts} hosts`;
}
