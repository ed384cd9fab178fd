import type { Block, Manual } from './manual.ts';

const MARKS: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
  '^': '\\(ha',
  '~': '\\(ti',
};

/** In roff, a backslash, a leading dot or quote, and a bare hyphen or quote have a meaning. */
function escaped(text: string): string {
  return text.replace(/[\\'`^~-]/g, (mark) => MARKS[mark] ?? mark).replace(/^\./gm, '\\&.');
}

function inline(text: string): string {
  return escaped(text).replace(/\\\(ga(.+?)\\\(ga/g, '\\fB$1\\fR');
}

function format(block: Block, depth: number): string {
  switch (block.kind) {
    case 'paragraph':
      return `.PP\n${inline(block.text)}\n`;
    case 'code':
      return `.PP\n.RS\n.nf\n${escaped(block.text)}\n.fi\n.RE\n`;
    case 'terms':
      return block.rows.map(([term, text]) => `.TP\n\\fB${escaped(term)}\\fR\n${inline(text)}\n`).join('');
    case 'section': {
      const heading =
        depth === 0 ? `.SH ${escaped(block.heading.toUpperCase())}` : `.SS ${escaped(block.heading)}`;
      return `${heading}\n${block.blocks.map((inner) => format(inner, depth + 1)).join('')}`;
    }
  }
}

/** `source` is the package and its version, for the footer. */
export function toRoff(manual: Manual, date: string, source: string): string {
  const related = manual.seeAlso.map((page) => escaped(page).replace(/^[^(]+/, '\\fB$&\\fR'));
  return [
    `.TH ${manual.name.toUpperCase()} ${manual.manSection} "${date}" "${source}"\n`,
    `.SH NAME\n${manual.name} \\- ${escaped(manual.summary)}\n`,
    ...manual.blocks.map((block) => format(block, 0)),
    `.SH SEE ALSO\n${related.join(', ')}\n`,
  ].join('');
}
