import { type DiffLine, findUnchangedParts } from '../model/diff.ts';

/** Longer diffs are truncated, because the browser would take seconds to lay them out. */
const MAX_LINES = 400;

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
            {text.slice(0, start)}
            {start + end < text.length && <mark>{text.slice(start, text.length - end)}</mark>}
            {end > 0 && text.slice(-end)}
          </Tag>
        );
      })}
      {omitted > 0 && <span>… and {omitted} more lines</span>}
    </section>
  );
}
