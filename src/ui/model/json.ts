import { attempt } from '../../lib/index.ts';

/** Deeper documents aren't formatted, because their indentation grows with the square of the depth. */
const MAX_DEPTH = 32;

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

/** Whether a text is a JSON object or array. Numbers and other scalars are more likely meant as plain text. */
export function isJsonDocument(text: string): boolean {
  return /^\s*[{[]/.test(text) && attempt((): unknown => JSON.parse(text)) !== undefined;
}

/**
 * Indents a JSON object or array; undefined for any other text. Only white space changes, whereas `JSON.stringify` would
 * round large numbers, reorder numeric names and drop repeated ones.
 */
export function formatJson(text: string): string | undefined {
  if (!isJsonDocument(text)) return undefined;
  let formatted = '';
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(depth)}`;
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === '{' || token === '[') {
      if (++depth > MAX_DEPTH) return undefined;
      formatted += token + newLine();
    } else if (token === '}' || token === ']') {
      depth--;
      formatted += newLine() + token;
    } else if (token === ',') formatted += `,${newLine()}`;
    else if (token === ':') formatted += ': ';
    else formatted += token.startsWith('"') ? token : token.replace(/\s/g, '');
  }
  return text.endsWith('\n') ? `${formatted}\n` : formatted;
}
