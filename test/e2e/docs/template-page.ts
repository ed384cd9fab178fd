/** Parses the examples in docs/reference/templates.md and template-examples.md. */
import type { Language } from '../../../docs/generator/examples.ts';
import { fencesOf } from './resource-page.ts';

/** A fenced code block, with its info string. */
export interface Fence {
  readonly info: string;
  readonly line: number;
  readonly lines: readonly string[];
}

/** A template, in one or both languages, and its expected result. */
export interface Example {
  readonly line: number;
  /** The info string of its code block. `text KEY = VALUE` sets a key of the resource. */
  readonly info: string;
  readonly sources: readonly { readonly language: Language; readonly text: string }[];
  /** The whole output, or the end of the error message. */
  readonly outcome: { readonly type: 'out' | 'err'; readonly text: string };
}

/** A function's name and arity, according to its heading. */
export interface Signature {
  readonly name: string;
  readonly min: number;
  readonly max: number;
}

/** Everything under one `###` heading. */
export interface Entry {
  readonly heading: string;
  readonly line: number;
  readonly prose: string;
  readonly examples: readonly Example[];
}

export interface Page {
  readonly entries: readonly Entry[];
  /** All examples on the page, including those of the entries. */
  readonly examples: readonly Example[];
  readonly fences: readonly Fence[];
}

const LANGUAGES: Readonly<Record<string, Language>> = { handlebars: 'hbs', go: 'go' };
const OUTCOMES: Readonly<Record<string, 'out' | 'err'>> = { output: 'out', error: 'err' };

/** Reads a page whose code blocks alternate between a template and its `text output` or `text error`. */
export function readPairedExamples(markdown: string): readonly Example[] {
  const fences = fencesOf(markdown);
  return fences.flatMap(({ language: name, info, line, text }, index) => {
    if (index % 2 === 1) return [];
    const result = fences[index + 1];
    const language = LANGUAGES[name];
    const type = OUTCOMES[result?.info ?? ''];
    if (language === undefined || result === undefined || type === undefined)
      throw new Error(`line ${line}: expected a template, and then its output or error`);
    const outcome = { type, text: type === 'err' ? result.text.trimEnd() : result.text };
    return { line, info: info === '' ? '' : `text ${info}`, sources: [{ language, text }], outcome };
  });
}

/** The width of the tags `hbs  `, `go   `, `both `, `out  ` and `err  `. */
const TAG_WIDTH = 5;
const TAG = /^(hbs|go|both|out|err)( |$)/;

export function readPage(markdown: string): Page {
  const fences: Fence[] = [];
  const examples: Example[] = [];
  const entries: { heading: string; line: number; prose: string; examples: Example[] }[] = [];
  let entry: (typeof entries)[number] | undefined;
  const lines = markdown.split('\n');
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    if (!line.startsWith('```')) {
      const heading = /^(#+) (.*)$/.exec(line);
      if (heading?.[1] === '###') {
        entry = { heading: heading[2] ?? '', line: at + 1, prose: '', examples: [] };
        entries.push(entry);
      } else if (heading !== null) entry = undefined;
      else if (entry !== undefined) entry.prose += `${line}\n`;
      continue;
    }
    const end = lines.indexOf('```', at + 1);
    if (end < 0) throw new Error(`line ${at + 1}: a fence that is not closed`);
    const fence = { info: line.slice(3), line: at + 1, lines: lines.slice(at + 1, end) };
    at = end;
    fences.push(fence);
    if (fence.info !== '' && !fence.info.startsWith('text ')) continue;
    const found = readExamples(fence);
    examples.push(...found);
    entry?.examples.push(...found);
  }
  return { entries, examples, fences };
}

/** `hbs`, `go` or `both` starts an example, and `out` or `err` ends it. Untagged lines continue the previous one. */
function readExamples({ info, line: first, lines }: Fence): Example[] {
  const examples: Example[] = [];
  let sources: { language: Language; text: string }[] = [];
  let open: { line: number; tag: string; text: string } | undefined;
  const close = (): void => {
    if (open === undefined) return;
    const { line, tag, text } = open;
    if (tag === 'hbs' || tag === 'both') sources.push({ language: 'hbs', text });
    if (tag === 'go' || tag === 'both') sources.push({ language: 'go', text });
    if (tag !== 'out' && tag !== 'err') return;
    if (sources.length === 0) throw new Error(`line ${line}: ${tag} without a template before it`);
    examples.push({ line, info, sources, outcome: { type: tag, text } });
    sources = [];
  };
  lines.forEach((text, index) => {
    const line = first + 1 + index;
    const tag = TAG.exec(text)?.[1];
    if (tag !== undefined) {
      close();
      open = { line, tag, text: text.slice(TAG_WIDTH) };
      return;
    }
    if (open === undefined) throw new Error(`line ${line}: an example begins with hbs, go or both`);
    if (text !== '' && !text.startsWith(' '.repeat(TAG_WIDTH)))
      throw new Error(`line ${line}: hbs, go, both, out, err or ${TAG_WIDTH} blanks were expected`);
    open.text += `\n${text.slice(TAG_WIDTH)}`;
  });
  close();
  if (sources.length > 0) throw new Error(`line ${first}: the last template has neither out nor err`);
  return examples;
}

/**
 * Parses a heading such as `getv KEY [DEFAULT]`. Brackets mark an optional argument, and an ellipsis a variadic one.
 */
export function signatures(heading: string): Signature[] {
  return heading.split(', ').map((text) => {
    const [name = '', ...parameters] = text.split(' ');
    let min = 0;
    let max = 0;
    for (const parameter of parameters) {
      if (parameter.endsWith('…')) max = Number.POSITIVE_INFINITY;
      else max++;
      if (/^[A-Z][A-Z0-9-]*$/.test(parameter)) min++;
    }
    return { name, min, max };
  });
}

/** Returns the blocks or actions that a heading such as `{{#each LIST}}` documents. */
export function blockNames(heading: string): { readonly language: Language; readonly name: string }[] {
  return [...heading.matchAll(/\{\{(#?)(\w+)/g)].map(([, hash, name = '']) => ({
    language: hash === '#' ? ('hbs' as const) : ('go' as const),
    name,
  }));
}
