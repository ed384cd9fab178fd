import { displayMultiline, fromBase64 } from '../../api/bytes.ts';
import { toNumber } from '../../api/gateway.ts';
import type { FileDetails } from '../../api/render.ts';
import { shortPath } from '../../model/text.ts';
import { privateTextNote } from '../hidden.tsx';
import { MaskedDiff } from '../masked.tsx';

type FileText = NonNullable<FileDetails['content']>;

const OMISSIONS: Readonly<Record<string, string>> = {
  SENSITIVE: 'Neither the file nor its template is shown, because the file is sensitive.',
  UNREADABLE: "The file doesn't exist, or confetd can't read it.",
  FOREIGN: "Not shown: the file on disk wasn't rendered from these keys.",
};

/** The file in place, and the templates that it is rendered from. */
export function FileTexts({
  details: { content, templates = [], subtrees },
}: {
  readonly details: FileDetails;
}) {
  if (content === undefined) return null;
  const text = <Text file={content} label="File on disk" />;
  return (
    <>
      <section>
        <h2>File on disk</h2>
        {content.omitted === undefined ? (
          <MaskedDiff subtrees={subtrees} label="Show file">
            {text}
          </MaskedDiff>
        ) : (
          text
        )}
      </section>
      {templates.map((template, index) => (
        <section key={template.path}>
          <h2>
            {index === 0 ? 'Template' : 'Included'}{' '}
            <small title={template.path}>{shortPath(template.path ?? '')}</small>
          </h2>
          <Text file={template} label={`Template ${template.path}`} />
        </section>
      ))}
    </>
  );
}

function Text({ file, label }: { readonly file: FileText; readonly label: string }) {
  if (file.omitted === 'PRIVATE') return <p class="muted">{privateTextNote()}</p>;
  if (file.omitted !== undefined) return <p class="muted">{OMISSIONS[file.omitted] ?? 'Not shown.'}</p>;
  const [bytes, size] = [fromBase64(file.text), toNumber(file.size)];
  if (size === 0) return <p class="muted">The file is empty.</p>;
  const isTruncated = bytes.length < size;
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it. */}
      <section class="output text-file" aria-label={label} tabIndex={0}>
        {/* The host may have cut within a character. Cutting once more here removes the rest of it. */}
        <code>{displayMultiline(bytes, isTruncated ? bytes.length - 1 : size)}</code>
      </section>
      {isTruncated && (
        <p class="muted">
          Only the first {bytes.length.toLocaleString('en')} of {size.toLocaleString('en')} bytes are shown.
        </p>
      )}
    </>
  );
}
