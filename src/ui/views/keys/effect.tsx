import type { ByteString } from '../../../lib/index.js';
import { inKeyRanges } from '../../../render/backends/index.js';
import { type Change, number } from '../../api/messages.js';
import { type Preview, type PreviewedFile, previewOf } from '../../api/preview.js';
import { decoded, shownOutput } from '../../model/bytes.js';
import { linesOf } from '../../model/diff.js';
import { few } from '../../model/problems.js';
import { cluster, hosts } from '../../state.js';
import { Diff } from '../diff.js';
import { type Loaded, useLoaded } from '../loaded.js';
import { MaskedDiff } from '../masked.js';

/** Why a difference isn't shown. */
export const PRIVATE =
  'Not shown: the file may contain secrets of its host, such as variables. Users who sign in see it.';

export const SENSITIVE =
  'Not shown: the file is sensitive. On its host, root sees its last change with confetctl render why --reveal.';

interface EffectProps {
  readonly look: Loaded<Preview>;
  readonly writes: readonly { readonly key: ByteString }[];
}

/** What would happen to the files of all hosts. */
export function Effect({ look: { value: preview, failure, isCurrent }, writes }: EffectProps) {
  return (
    <section class="preview" aria-label="Effect on files" aria-live="polite">
      {!isCurrent ? (
        <p class="soft">Rendering the files …</p>
      ) : failure !== '' ? (
        <p>The effect on files isn’t known. {failure}</p>
      ) : (
        preview && <Files preview={preview} writes={writes} />
      )}
    </section>
  );
}

/** What an earlier change has done to the files of the serving host. */
export function PastEffect({ change: { key, revision } }: { readonly change: Change }) {
  const { value: preview, failure } = useLoaded(() => previewOf([{ key, value: undefined }], revision), []);
  if (failure !== '') return <p class="bad">{failure}</p>;
  if (preview === undefined) return <p class="soft">Rendering the files …</p>;
  const { files = [], more } = preview;
  return (
    <div class="preview">
      {files.map((file) => (
        <File key={file.dest} file={file} />
      ))}
      {files.length === 0 && <p class="soft">This change made no difference to the files.</p>}
      {number(more) > 0 && <p class="soft">and {more} more files</p>}
    </div>
  );
}

interface FilesProps extends Pick<EffectProps, 'writes'> {
  readonly preview: Preview;
}

function Files({ preview: { files = [], more, errors = [] }, writes }: FilesProps) {
  const changing = files.filter(({ status }) => status !== 'failed' && status !== 'held');
  const stuck = files.length - changing.length;
  const count = changing.length + number(more);
  const where = hostsWith(changing);
  const elsewhere = hostsWithout(files, writes);
  return (
    <>
      <h2>
        {count > 0
          ? `This changes ${count === 1 ? '1 file' : `${count} files`}${where.length > 0 ? ` on ${where.length === 1 ? where[0] : `${where.length} hosts`}` : ''}`
          : stuck > 0
            ? 'No file can take this'
            : 'No file changes'}
      </h2>
      {files.map((file) => (
        <File key={file.dest} file={file} />
      ))}
      {number(more) > 0 && <p class="soft">and {more} more files</p>}
      {errors.map((error) => (
        <p key={error} class="bad">
          {shownOutput(error)}
        </p>
      ))}
      {elsewhere.length > 0 && (
        <p class="soft">
          {few(elsewhere)} may use {writes.length > 1 ? 'these keys' : 'this key'} in other files, which can’t
          be shown here.
        </p>
      )}
      {hosts.value.length > 1 && files.length > 0 && (
        <p class="soft">
          Rendered with the templates of {cluster.value?.name}. A host with other templates gets another
          result.
        </p>
      )}
    </>
  );
}

function File({ file }: { readonly file: PreviewedFile }) {
  const { dest = '', status, reason = '', diff, diff_is_private: diffIsPrivate, sensitive, subtrees } = file;
  const where = hostsWith([file]);
  const refusing = hosts.value.filter(({ marks }) => marks.get(dest) === 'bad').map(({ host }) => host.name);
  return (
    <div>
      <p class="row">
        <code>{dest}</code>
        {status === 'new' && <span>is new</span>}
        {status === 'removed' && <span>is removed</span>}
        <span class="soft">{few(where)}</span>
      </p>
      {reason !== '' && (
        <p class={status === 'failed' ? 'bad' : 'held'}>
          {status === 'failed' ? 'can’t be rendered: ' : 'is held: '}
          {shownOutput(reason)}
        </p>
      )}
      {refusing.length > 0 && (
        <p class="soft">
          {few(refusing)} {refusing.length === 1 ? 'refuses' : 'refuse'} this file at the moment.
        </p>
      )}
      {sensitive ? (
        <p class="soft">{SENSITIVE}</p>
      ) : diff === undefined ? (
        <p class="soft">The difference is too long, or isn’t text.</p>
      ) : diff === '' && diffIsPrivate ? (
        <p class="soft">{PRIVATE}</p>
      ) : (
        diff !== '' && (
          <MaskedDiff subtrees={subtrees}>
            <Diff label={`Change of ${dest}`} lines={linesOf(diff)} />
          </MaskedDiff>
        )
      )}
    </div>
  );
}

/** The hosts that have one of the files. */
export function hostsWith(files: readonly PreviewedFile[]): readonly string[] {
  const dests = new Set(files.map(({ dest }) => dest));
  return hosts.value
    .filter(({ host }) => host.files.some((file) => dests.has(file)))
    .map(({ host }) => host.name);
}

/** Hosts whose templates may use one of the keys, but that have none of the files. */
function hostsWithout(files: readonly PreviewedFile[], writes: EffectProps['writes']): readonly string[] {
  const known = new Set([...hostsWith(files), cluster.value?.name]);
  const keys = writes.flatMap(({ key }) => decoded(key) ?? []);
  return hosts.value
    .filter(
      ({ host: { name, report } }) =>
        !known.has(name) && keys.some((key) => inKeyRanges(report?.subtrees ?? [], key)),
    )
    .map(({ host }) => host.name);
}
