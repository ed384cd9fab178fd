import type { ByteString } from '../../../lib/index.js';
import { inKeyRanges } from '../../../render/backends/index.js';
import { toNumber } from '../../api/gateway.js';
import type { Change } from '../../api/history.js';
import { fetchPreview, type Preview, type PreviewedFile } from '../../api/render.js';
import { decodeUtf8, displayOutput } from '../../model/bytes.js';
import { parseUnifiedDiff } from '../../model/diff.js';
import { formatList } from '../../model/text.js';
import { cluster, hosts } from '../../state.js';
import { Diff } from '../diff.js';
import { type AsyncResult, useAsync } from '../hooks.js';
import { MaskedDiff } from '../masked.js';

/** Explanations for a diff that is withheld. */
export const PRIVATE_DIFF_NOTICE =
  'Not shown: the file may contain secrets of its host, such as variables. Sign in to see it.';

export const SENSITIVE_DIFF_NOTICE =
  'Not shown: the file is sensitive. On its host, root can see its last change with confetctl render why --reveal.';

interface ChangePreviewProps {
  readonly result: AsyncResult<Preview>;
  readonly writes: readonly { readonly key: ByteString }[];
}

/** Shows how pending writes would change the files of all hosts. */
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
export function HistoricalDiff({ change: { key, revision } }: { readonly change: Change }) {
  const { value: preview, error } = useAsync(() => fetchPreview([{ key, value: undefined }], revision), []);
  if (error !== '') return <p class="failed">{error}</p>;
  if (preview === undefined) return <p class="muted">Rendering the files …</p>;
  const { files = [], more } = preview;
  return (
    <div class="preview">
      {files.map((file) => (
        <FileDiff key={file.dest} file={file} />
      ))}
      {files.length === 0 && <p class="muted">This change didn’t affect any file.</p>}
      {toNumber(more) > 0 && <p class="muted">and {more} more files</p>}
    </div>
  );
}

interface PreviewedFilesProps extends Pick<ChangePreviewProps, 'writes'> {
  readonly preview: Preview;
}

function PreviewedFiles({ preview: { files = [], more, errors = [] }, writes }: PreviewedFilesProps) {
  const changing = files.filter(({ effect }) => effect !== 'FAILED' && effect !== 'BLOCKED');
  const blockedCount = files.length - changing.length;
  const count = changing.length + toNumber(more);
  const hostNames = hostsWithFiles(changing);
  const otherHosts = hostsWithOtherFiles(files, writes);
  return (
    <>
      <h2>
        {count > 0
          ? `This changes ${count === 1 ? '1 file' : `${count} files`}${hostNames.length > 0 ? ` on ${hostNames.length === 1 ? hostNames[0] : `${hostNames.length} hosts`}` : ''}`
          : blockedCount > 0
            ? 'No file can be updated with this change'
            : 'No file changes'}
      </h2>
      {files.map((file) => (
        <FileDiff key={file.dest} file={file} />
      ))}
      {toNumber(more) > 0 && <p class="muted">and {more} more files</p>}
      {errors.map((error) => (
        <p key={error} class="failed">
          {displayOutput(error)}
        </p>
      ))}
      {otherHosts.length > 0 && (
        <p class="muted">
          {formatList(otherHosts)} may use {writes.length > 1 ? 'these keys' : 'this key'} in other files,
          which can’t be shown here.
        </p>
      )}
      {hosts.value.length > 1 && files.length > 0 && (
        <p class="muted">
          Rendered with the templates of {cluster.value?.name}. Hosts with different templates may get
          different results.
        </p>
      )}
    </>
  );
}

function FileDiff({ file }: { readonly file: PreviewedFile }) {
  const { dest = '', effect, problem, diff, diff_is_private: diffIsPrivate, sensitive, subtrees } = file;
  const hostNames = hostsWithFiles([file]);
  const failingHosts = hosts.value
    .filter(({ badges }) => badges.get(dest) === 'failed')
    .map(({ host }) => host.name);
  return (
    <div>
      <p class="row">
        <code>{dest}</code>
        {effect === 'NEW' && <span>is new</span>}
        {effect === 'REMOVED' && <span>is removed</span>}
        <span class="muted">{formatList(hostNames)}</span>
      </p>
      {problem !== undefined && (
        <p class={effect === 'FAILED' ? 'failed' : 'blocked'}>
          {effect === 'FAILED' ? 'can’t be rendered: ' : 'is blocked: '}
          {displayOutput(problem.message ?? '')}
        </p>
      )}
      {failingHosts.length > 0 && (
        <p class="muted">This file is currently failing on {formatList(failingHosts)}.</p>
      )}
      {sensitive ? (
        <p class="muted">{SENSITIVE_DIFF_NOTICE}</p>
      ) : diff === undefined ? (
        <p class="muted">The diff is too long, or the file isn’t text.</p>
      ) : diff === '' && diffIsPrivate ? (
        <p class="muted">{PRIVATE_DIFF_NOTICE}</p>
      ) : (
        diff !== '' && (
          <MaskedDiff subtrees={subtrees}>
            <Diff label={`Change of ${dest}`} lines={parseUnifiedDiff(diff)} />
          </MaskedDiff>
        )
      )}
    </div>
  );
}

/** Returns the names of the hosts that have any of the files. */
export function hostsWithFiles(files: readonly PreviewedFile[]): readonly string[] {
  const dests = new Set(files.map(({ dest }) => dest));
  return hosts.value
    .filter(({ host }) => host.files.some((file) => dests.has(file)))
    .map(({ host }) => host.name);
}

/** Returns the names of the hosts that have none of the files, but whose templates may use one of the keys. */
function hostsWithOtherFiles(
  files: readonly PreviewedFile[],
  writes: ChangePreviewProps['writes'],
): readonly string[] {
  const covered = new Set([...hostsWithFiles(files), cluster.value?.name]);
  const keys = writes.flatMap(({ key }) => decodeUtf8(key) ?? []);
  return hosts.value
    .filter(
      ({ host: { name, report } }) =>
        !covered.has(name) && keys.some((key) => inKeyRanges(report?.subtrees ?? [], key)),
    )
    .map(({ host }) => host.name);
}
