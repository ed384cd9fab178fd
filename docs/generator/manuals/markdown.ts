import type { Block, Manual } from './manual.ts';

/** Sets flags as code, and escapes what Markdown would interpret in the rest of the text. */
function inline(text: string): string {
  return text.replace(
    /(`[^`]+`)|(?<![\w-])(--[a-z][\w-]*(?:=\w+(?::\w+)?)?)|[\\*<[$]|\b_/g,
    (match, code?: string, flag?: string) => code ?? (flag === undefined ? `\\${match}` : `\`${flag}\``),
  );
}

function escaped(heading: string): string {
  return heading.replace(/[\\*<]|\](?=[([])/g, '\\$&');
}

function format(block: Block, depth: number): string {
  switch (block.kind) {
    case 'paragraph':
      return `${inline(block.text)}\n`;
    case 'code':
      return `\`\`\`${block.language}\n${block.text}\n\`\`\`\n`;
    case 'terms':
      return block.rows.map(([term, text]) => `- \`${term}\`: ${inline(text)}\n`).join('');
    case 'section':
      return `${'#'.repeat(depth + 2)} ${escaped(block.heading)}\n${formatAll(block.blocks, depth + 1)}`;
  }
}

function formatAll(blocks: readonly Block[], depth: number): string {
  return blocks
    .map((block) => format(block, depth))
    .filter((text) => text !== '')
    .join('\n');
}

/** `source` is the file that defines the manual. `introduction` is Markdown, and may link to other pages. */
export function toMarkdown(manual: Manual, source: string, introduction: string): string {
  const notice = `<!-- Generated from ${source} by npm run docs. Don't edit. -->`;
  return `# ${manual.name}\n${notice}\n${introduction}\n\n${formatAll(manual.blocks, 0)}`;
}
