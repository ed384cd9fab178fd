import { mayReadElsewhere } from '../../../fleet/index.ts';
import type { ByteString } from '../../../lib/index.ts';
import { DISCARDED_TEXT, notRevealable } from '../../../lib/text/index.ts';
import {
  PreviewedFile_Effect as Effect,
  type RenderPreviewResponse as Preview,
  type PreviewedFile,
  FileCheck_Result as Result,
} from '../../../proto/generated/render.ts';
import { decodeUtf8, displayOutput } from '../../api/bytes.ts';
import type { KeyWrite } from '../../api/kv.ts';
import { fetchPreview, refusalsOf } from '../../api/render.ts';
import { parseUnifiedDiff } from '../../model/diff.ts';
import { readsKey } from '../../model/host.ts';
import { changesAnywhere, type FileImpact, fileImpact, keptRevision } from '../../model/impact.ts';
import { findFile } from '../../model/paths.ts';
import { copiesOf } from '../../model/places.ts';
import { formatList } from '../../model/text.ts';
import { MAX_TXN_KEYS, type Transaction } from '../../model/transactions.ts';
import { fetchChangesSince } from '../../recent-changes.ts';
import { hosts, isServingHost, servingHost, session } from '../../state.ts';
import { Diff } from '../diff.tsx';
import { privateTextNote } from '../hidden.tsx';
import { type AsyncResult, useAsync } from '../hooks.ts';
import { MaskedDiff } from '../masked.tsx';

export const SENSITIVE_DIFF_NOTE =
  'Not shown: the file is sensitive. On its host, root can see its last change with confetctl why --reveal.';

/** What pending writes do to the hosts. */
interface Impact {
  readonly of: (file: PreviewedFile) => FileImpact;
  /** The files that change on some host. */
  readonly files: readonly PreviewedFile[];
  /** The hosts on which some file changes. */
  readonly hosts: readonly string[];
  readonly isLoading: boolean;
}

export function useImpact(preview: Preview | undefined, writes: readonly KeyWrite[]): Impact {
  const { files: previewed = [] } = preview ?? {};
  const paths = [...pathsOf(previewed)];
  const kept = hosts.value.flatMap((view) => paths.flatMap((path) => keptRevision(view, path) ?? []));
  const since = kept.length === 0 ? undefined : kept.reduce((a, b) => Math.min(a, b));
  const history = useAsync(
    async () =>
      since === undefined ? undefined : fetchChangesSince(session.value?.access.readable ?? [], since),
    [since, preview?.revision],
  );
  const known = history.isCurrent && history.error === '' ? history.value : undefined;
  const impacts = new Map(
    previewed.map((file) => [file, fileImpact(file, hosts.value, writes, known, isServingHost)]),
  );
  const of = (file: PreviewedFile) => impacts.get(file) ?? { changing: [], unchanged: [] };
  const files = previewed.filter((file) => !isStopped(file) && changesAnywhere(file, of(file)));
  const changing = [...new Set(files.flatMap((file) => of(file).changing))];
  return { of, files, hosts: changing, isLoading: since !== undefined && !history.isCurrent };
}

/** Whether the file would stay as it is, because it can't be rendered, is blocked, or fails its check. */
function isStopped({ effect, check }: PreviewedFile): boolean {
  return effect === Effect.FAILED || effect === Effect.BLOCKED || check?.result === Result.FAILED;
}

/** Sums up the result of the services' checks. */
export function CheckSummary({ response }: { readonly response: Preview }) {
  const { files, more, moreUnchecked, hidden, hiddenFailures } = response;
  // The response has the machine's name for a member without one, which the page calls "default".
  const host = servingHost.value;
  const refusals = refusalsOf(response);
  if (refusals.length > 0 && refusals.every((finding) => finding === 'unchecked'))
    return (
      <p class="alert">
        <b>Not all files could be checked on {host}.</b> Nothing was saved.
        {hidden > 0 && (
          <>
            {' '}
            To check a file, you need permission to read all <code>keys</code> of its resource. If that names
            none, ask for them to be added: until then, it takes permission to read every key.
          </>
        )}
      </p>
    );
  if (refusals.length > 0)
    return (
      <p class="alert">
        <b>The check failed on {host}.</b> Nothing was saved.
        {hiddenFailures > 0 && ` ${hiddenFiles(hiddenFailures)} would fail.`}
      </p>
    );
  const passed = files.filter(({ check }) => check?.result === Result.PASSED).length + more - moreUnchecked;
  const unchecked = files.length + more + hidden - passed;
  if (passed === 0) return <p>Nothing was checked: {host} has run no check for this change.</p>;
  return (
    <p>
      Checked on {host}: {passed} passed{unchecked > 0 && `, ${unchecked} not checked`}.
      {hosts.value.length > 1 && ' Other hosts were not asked.'}
    </p>
  );
}

interface ChangePreviewProps {
  readonly impact: Impact;
  readonly result: AsyncResult<Preview>;
  readonly writes: readonly { readonly key: ByteString }[];
}

/** Shows how pending writes would change the files of all hosts. */
export function ChangePreview({
  result: { value: preview, error, isCurrent },
  impact,
  writes,
}: ChangePreviewProps) {
  return (
    <section class="preview" aria-label="Effect on files" aria-live="polite">
      {!isCurrent || impact.isLoading ? (
        <p class="muted">Rendering the files …</p>
      ) : error !== '' ? (
        <p>The preview failed. {error}</p>
      ) : (
        preview && <PreviewedFiles preview={preview} impact={impact} writes={writes} />
      )}
    </section>
  );
}

/** Shows how an earlier change affected the serving host's files. */
export function HistoricalDiff({ changes }: { readonly changes: Transaction }) {
  const keys = changes.slice(0, MAX_TXN_KEYS).map(({ key }) => ({ key, value: undefined }));
  const { value: preview, error } = useAsync(() => fetchPreview(keys, changes[0].revision), []);
  if (error !== '') return <p class="failed">{error}</p>;
  if (preview === undefined) return <p class="muted">Rendering the files …</p>;
  const { files, more, hidden } = preview;
  return (
    <div class="preview">
      {files.map((file) => (
        <FileDiff key={file.dest} file={file} impact={{ changing: hostsWithFiles([file]), unchanged: [] }} />
      ))}
      {hidden > 0 && <p class="muted">{hiddenFiles(hidden)} may have changed.</p>}
      {files.length + hidden === 0 && <p class="muted">This change didn't affect any file.</p>}
      {more > 0 && <p class="muted">and {more} more files</p>}
    </div>
  );
}

interface PreviewedFilesProps extends Pick<ChangePreviewProps, 'impact' | 'writes'> {
  readonly preview: Preview;
}

function PreviewedFiles({ preview, impact, writes }: PreviewedFilesProps) {
  const { files, more, hidden, errors, hooks, unreadKeys, nearMisses, mayReveal } = preview;
  const local = hosts.value.find(({ host }) => isServingHost(host.name))?.host.name ?? '';
  const unread = unreadKeys.filter((key) => !mayReadElsewhere(hosts.value, local, key));
  const count = impact.files.length + more;
  const hostNames = impact.hosts;
  const otherHosts = hostsWithOtherFiles(files, writes);
  return (
    <>
      <h2>
        {count > 0
          ? `This changes ${count === 1 ? '1 file' : `${count} files`}${hostNames.length > 0 ? ` on ${hostNames.length === 1 ? hostNames[0] : `${hostNames.length} hosts`}` : ''}`
          : files.some(isStopped)
            ? hidden > 0
              ? 'No file that you may see can be updated with this change'
              : 'No file can be updated with this change'
            : hidden > 0
              ? `${hiddenFiles(hidden)} may change`
              : otherHosts.length > 0
                ? `No file changes on ${servingHost.value}`
                : 'No file changes'}
      </h2>
      {files.map((file) => (
        <FileDiff key={file.dest} file={file} impact={impact.of(file)} mayReveal={mayReveal} />
      ))}
      {more > 0 && <p class="muted">and {more} more files</p>}
      {hidden > 0 && (count > 0 || files.some(isStopped)) && (
        <p class="warning">{hiddenFiles(hidden)} may change.</p>
      )}
      {hooks.map((name) => (
        <p key={name}>
          The hook <code>{name}</code> will run.
        </p>
      ))}
      {errors.map((error) => (
        <p key={error} class="failed">
          {displayOutput(error)}
        </p>
      ))}
      {unread.length > 0 && (
        <p class={unread.some((key) => nearMisses.includes(key)) ? 'warning' : 'muted'}>
          No file or hook reads {displayOutput(formatList(unread))}.
        </p>
      )}
      {otherHosts.length > 0 && (
        <p class="muted">
          {formatList(otherHosts)} may use {writes.length > 1 ? 'these keys' : 'this key'} in other files,
          which can't be shown here.
        </p>
      )}
      {hosts.value.length > 1 && files.length > 0 && (
        <p class="muted">
          Rendered with the templates of {servingHost.value}. Hosts with different templates may get different
          results.
        </p>
      )}
    </>
  );
}

function hiddenFiles(count: number): string {
  return `${count === 1 ? '1 file' : `${count} files`} that you may not see`;
}

interface FileDiffProps {
  readonly file: PreviewedFile;
  readonly impact: FileImpact;
  /** Whether the form has a button for what is redacted. */
  readonly mayReveal?: boolean;
}

function FileDiff({ file, impact, mayReveal }: FileDiffProps) {
  const { dest, effect, problem, skipped, check, diff, diffIsPrivate, sensitive, subtrees } = file;
  const { changing, unchanged } = impact;
  const failingHosts = hosts.value
    .filter(({ badges }) => badges.get(dest) === 'failed')
    .map(({ host }) => host.name);
  const isUnchanged = changing.length === 0 && unchanged.length > 0;
  const note = sensitive
    ? SENSITIVE_DIFF_NOTE
    : diff === undefined
      ? "The diff is too long, or the file isn't text."
      : diff === '' && diffIsPrivate
        ? privateTextNote()
        : undefined;
  const shownDiff = note === undefined && !isUnchanged ? (diff ?? '') : '';
  const verdict = effect === Effect.UNCHANGED && check?.result !== Result.FAILED ? undefined : check?.detail;
  const output = [problem?.message ?? verdict, skipped?.message, ...file.warnings, file.note]
    .filter((text) => text)
    .join('\n')
    .replaceAll(DISCARDED_TEXT, () => (mayReveal ? '[redacted]' : notRevealable(servingHost.value)));
  return (
    <div>
      <p class="row">
        <code>{dest}</code>
        {effect === Effect.NEW && !isUnchanged && <span>is new</span>}
        {effect === Effect.REMOVED && <span>is removed</span>}
        <Verdict file={file} />
        {file.overwritesEdit && <span class="warning">loses an edit by hand</span>}
        <span class="muted">{formatList(changing)}</span>
      </p>
      {unchanged.length > 0 ? (
        <p class="muted">
          {formatList(unchanged)} still {unchanged.length > 1 ? 'have' : 'has'} this version of the file.
        </p>
      ) : (
        failingHosts.length > 0 && (
          <p class="muted">This file is currently failing on {formatList(failingHosts)}.</p>
        )
      )}
      {note !== undefined && !isUnchanged && <p class="muted">{note}</p>}
      {output !== '' && <pre class="output">{displayOutput(output)}</pre>}
      {shownDiff !== '' && (
        <MaskedDiff subtrees={subtrees}>
          <Diff label={`Change of ${dest}`} lines={parseUnifiedDiff(shownDiff)} />
        </MaskedDiff>
      )}
    </div>
  );
}

function Verdict({ file: { effect, check, skipped } }: { readonly file: PreviewedFile }) {
  if (effect === Effect.FAILED) return <span class="failed">can't be rendered</span>;
  if (effect === Effect.BLOCKED) return <span class="blocked">is blocked</span>;
  if (skipped !== undefined) return <span class="failed">skips the new value</span>;
  if (check === undefined) return null;
  if (check.result === Result.FAILED) return <span class="failed">fails its check</span>;
  if (check.result === Result.PASSED && check.detail)
    return <span class="warning">passes its check with a warning</span>;
  return check.result === Result.PASSED ? (
    <span>passes its check</span>
  ) : (
    <span class="warning">was not checked</span>
  );
}

/** The paths that the files have on any host. */
function pathsOf(files: readonly PreviewedFile[]) {
  const dests = files.map(({ dest }) => dest);
  return copiesOf(dests, hosts.value);
}

/** Returns the names of the hosts that have any of the files. */
function hostsWithFiles(files: readonly PreviewedFile[]): readonly string[] {
  const dests = pathsOf(files);
  return hosts.value
    .filter(({ files: paths }) => findFile(paths, dests) !== undefined)
    .map(({ host }) => host.name);
}

/** Returns the names of the hosts that have none of the files, but whose templates may use one of the keys. */
function hostsWithOtherFiles(
  files: readonly PreviewedFile[],
  writes: ChangePreviewProps['writes'],
): readonly string[] {
  const covered = new Set([...hostsWithFiles(files), servingHost.value]);
  const keys = writes.flatMap(({ key }) => decodeUtf8(key) ?? []);
  return hosts.value
    .filter((view) => !covered.has(view.host.name) && readsKey(view, keys))
    .map(({ host }) => host.name);
}
