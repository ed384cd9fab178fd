// Makes confetd-conf.d(5) from the reference of conf.d. It knows only the Markdown that this page uses.
import { type Block, code, type Manual, paragraph, section, terms } from '../manuals/manual.ts';
import { referencePage } from './page.ts';

/** A man page has no links, and its bold type is for code. */
const plain = (text: string): string =>
  text.replace(/\[([^\]]+)\]\([^)\s]+\)/g, '$1').replace(/\*\*(\w.*?)\*\*/g, '$1');

const withoutCode = (text: string): string => text.replaceAll('`', '');

function table(lines: readonly string[]): Block {
  const [header = [], , ...rows] = lines.map((line) => plain(line).slice(2, -2).split(' | '));
  if (header[0] !== 'setting') {
    // A term has only one text, so several columns are told apart by their headers.
    const labeled = (cell: string, index: number) =>
      header.length > 2 ? `${header[index + 1]}: ${cell}` : cell;
    return terms(rows.map(([term = '', ...cells]) => [withoutCode(term), cells.map(labeled).join('; ')]));
  }
  return terms(
    rows.map(([name = '', type, fallback, meaning = '']) => {
      const note = fallback === 'required' ? '; required' : `; default ${fallback}`;
      return [withoutCode(`${name} (${type}${fallback === '' ? '' : note})`), meaning];
    }),
  );
}

function blocksOf(markdown: string): readonly Block[] {
  const parts = markdown.match(/^```[\s\S]*?^```$|^.+(?:\n.+)*/gm) ?? [];
  return parts.flatMap((text) => {
    const lines = text.split('\n');
    if (text.startsWith('```')) return code(lines.slice(1, -1).join('\n'));
    if (text.startsWith('| ')) return table(lines);
    if (text.startsWith('- ')) return lines.map((line) => paragraph(plain(line.slice(2))));
    if (text.startsWith('1. ')) return lines.map((line) => paragraph(plain(line)));
    return paragraph(plain(lines.join(' ')));
  });
}

/** Splits a text at the headings that begin with `mark`, and each part at those of the next level. */
function sectionsOf(markdown: string, mark: string): readonly Block[] {
  const [introduction = '', ...parts] = markdown.split(`\n${mark} `);
  const sections = parts.map((part) => {
    const end = part.indexOf('\n');
    return section(withoutCode(part.slice(0, end)), ...sectionsOf(part.slice(end), `${mark}#`));
  });
  return [...blocksOf(introduction), ...sections];
}

export function confdManual(): Manual {
  return {
    name: 'confetd-conf.d',
    manSection: 5,
    summary: 'the files and hooks that confetd manages',
    blocks: sectionsOf(referencePage().replace(/^# .*\n<!--.*/, '\n## Description'), '##'),
    seeAlso: ['confetd(8)', 'confetctl(1)'],
  };
}
