import { type DiffLine, findUnchangedParts } from '../model/diff.ts';

/** Longer diffs are truncated, because the browser would take seconds to lay them out. */
const MAX_LINES = 400;
/** The same goes for a line: of the text before, in and after its change, at most this much is shown. */
const MAX_PART_CHARACTERS = 20_000;

function clip(text: string): string {
  const half = MAX_PART_CHARACTERS / 2;
  return text.length > MAX_PART_CHARACTERS ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
}

export function Diff({ label, lines }: { readonly label: string; readonly lines: readonly DiffLine[] }) {
  const omitted = lines.length - MAX_LINES;
  const shown = lines.slice(0, MAX_LINES);
  const common = findUnchangedParts(shown);
  return (
    <section class="diff" aria-label={label}>
      {shown.map(({ tag: Tag, text }, index) => {
        if (Tag === 'hr') return <hr key={index} />;
        const [start, end] = common.get(index) ?? [text.length, 0];
        return (
          <Tag key={index}>
            {clip(text.slice(0, start))}
            {start + end < text.length && <mark>{clip(text.slice(start, text.length - end))}</mark>}
            {end > 0 && clip(text.slice(-end))}
          </Tag>
        );
      })}
      {omitted > 0 && <span>… and {omitted} more lines</span>}
    </section>
  );
}
