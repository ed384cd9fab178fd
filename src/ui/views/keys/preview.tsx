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
import { fetchPreview, refusalsOf } from '../../api/render.ts';
import { parseUnifiedDiff } from '../../model/diff.ts';
import { readsKey } from '../../model/host.ts';
import { findFile } from '../../model/paths.ts';
import { copiesOf } from '../../model/places.ts';
import { formatList } from '../../model/text.ts';
import { MAX_TXN_KEYS, type Transaction } from '../../model/transactions.ts';
import { hosts, isServingHost, servingHost } from '../../state.ts';
import { Diff } from '../diff.tsx';
import { privateTextNote } from '../hidden.tsx';
import { type AsyncResult, useAsync } from '../hooks.ts';
import { MaskedDiff } from '../masked.tsx';

export const SENSITIVE_DIFF_NOTE =
  'Not shown: the file is sensitive. On its host, root can see its last change with confetctl why --reveal.';

/** The files that pending writes change on the serving host. Other hosts aren't asked. */
export function changedFiles({ files }: Preview): readonly PreviewedFile[] {
  return files.filter((file) => !isStopped(file) && file.effect !== Effect.UNCHANGED);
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
  readonly result: AsyncResult<Preview>;
  readonly writes: readonly { readonly key: ByteString }[];
}

/** Shows how pending writes would change the serving host's files. */
export function ChangePreview({ result: { value: preview, error, isCurrent }, writes }: ChangePreviewProps) {
  return (
    <section class="preview" aria-label="Effect on files" aria-live="polite">
      {!isCurrent ? (
        <p class="muted">Rendering the files …</p>
      ) : error !== '' ? (
        <p>The preview failed. {error}</p>
      ) : (
        preview && <PreviewedFiles preview={preview} writes={writes} />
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
        <FileDiff key={file.dest} file={file} />
      ))}
      {hidden > 0 && <p class="muted">{hiddenFiles(hidden)} may have changed.</p>}
      {files.length + hidden === 0 && <p class="muted">This change didn't affect any file.</p>}
      {more > 0 && <p class="muted">and {more} more files</p>}
    </div>
  );
}

interface PreviewedFilesProps extends Pick<ChangePreviewProps, 'writes'> {
  readonly preview: Preview;
}

function PreviewedFiles({ preview, writes }: PreviewedFilesProps) {
  const { files, more, hidden, errors, hooks, unreadKeys, nearMisses, mayReveal } = preview;
  const local = hosts.value.find(({ host }) => isServingHost(host.name))?.host.name ?? '';
  const unread = unreadKeys.filter((key) => !mayReadElsewhere(hosts.value, local, key));
  const count = changedFiles(preview).length + more;
  const unasked = hostsWithFiles(files).filter((name) => !isServingHost(name));
  const otherHosts = hostsWithOtherFiles(files, writes);
  const where = unasked.length + otherHosts.length > 0 ? ` on ${servingHost.value}` : '';
  return (
    <>
      <h2>
        {count > 0
          ? `This changes ${count === 1 ? '1 file' : `${count} files`}${where}`
          : files.some(isStopped)
            ? `No file ${hidden > 0 ? 'that you may see ' : ''}can be updated with this change${where}`
            : hidden > 0
              ? `${hiddenFiles(hidden)} may change`
              : `No file changes${where}`}
      </h2>
      {files.map((file) => (
        <FileDiff key={file.dest} file={file} mayReveal={mayReveal} />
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
      {unasked.length > 0 && (
        <p class="muted">
          The effect on {formatList(unasked)} is unknown: only {servingHost.value} was asked.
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
  /** Whether the form has a button for what is redacted. */
  readonly mayReveal?: boolean;
}

function FileDiff({ file, mayReveal }: FileDiffProps) {
  const { dest, effect, problem, skipped, check, diff, diffIsPrivate, sensitive, subtrees } = file;
  const failingHosts = hosts.value
    .filter(({ badges }) => badges.get(dest) === 'failed')
    .map(({ host }) => host.name);
  const isUnchanged = effect === Effect.UNCHANGED;
  const note = sensitive
    ? SENSITIVE_DIFF_NOTE
    : diff === undefined
      ? "The diff is too long, or the file isn't text."
      : diff === '' && diffIsPrivate
        ? privateTextNote()
        : undefined;
  const shownDiff = note === undefined ? (diff ?? '') : '';
  const verdict = isUnchanged && check?.result !== Result.FAILED ? undefined : check?.detail;
  const output = [problem?.message ?? verdict, skipped?.message, ...file.warnings, file.note]
    .filter((text) => text)
    .join('\n')
    .replaceAll(DISCARDED_TEXT, () => (mayReveal ? '[redacted]' : notRevealable(servingHost.value)));
  return (
    <div>
      <p class="row">
        <code>{dest}</code>
        {isUnchanged && <span>stays as it is</span>}
        {effect === Effect.NEW && <span>is new</span>}
        {effect === Effect.REMOVED && <span>is removed</span>}
        <Verdict file={file} />
        {file.overwritesEdit && <span class="warning">loses an edit by hand</span>}
      </p>
      {failingHosts.length > 0 && (
        <p class="muted">This file is currently failing on {formatList(failingHosts)}.</p>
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

/** Returns the names of the hosts that have any of the files. */
export function hostsWithFiles(files: readonly PreviewedFile[]): readonly string[] {
  const dests = copiesOf(
    files.map(({ dest }) => dest),
    hosts.value,
  );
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
