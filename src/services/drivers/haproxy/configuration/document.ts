import { ownedBytes, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { decode, type Line, tokenize } from '../../../../lib/syntax/index.ts';

/** One configuration file. */
export interface Document {
  readonly content: Buffer;
  readonly sections: readonly Section[];
}

/** A section that is the same in two versions of a file is the same object in both, and so is a line. */
export interface Section {
  /** Such as `backend`; '' for the lines before the first section. */
  readonly kind: string;
  readonly text: string;
  /** All lines, beginning with the one that names the section. */
  readonly lines: readonly Line[];
  /** The lines that have words, except for the first line and the servers of a backend. */
  readonly directives: readonly Line[];
}

/** Every keyword that begins a section. */
const SECTIONS: ReadonlySet<string | undefined> = new Set([
  'acme',
  'backend',
  'cache',
  'crt-store',
  'defaults',
  'fcgi-app',
  'frontend',
  'global',
  'healthcheck',
  'http-errors',
  'listen',
  'log-forward',
  'log-profile',
  'mailers',
  'peers',
  'program',
  'resolvers',
  'ring',
  'traces',
  'userlist',
]);

const LINES_PER_SLICE = 500;
const NEWLINE = 0x0a;
const MAX_KEYWORD_LENGTH = 40;

/** Splits a file into sections. Only the lines that differ from `previous`, another version of it, are tokenized. */
export function* parseDocument(content: Buffer, previous?: Document): Sliced<Document> {
  if (previous?.content.equals(content)) return previous;
  const known = new Map(previous?.sections.map((section) => [section.lines[0]?.text, section]));
  const budget = new SliceBudget(LINES_PER_SLICE);
  const sections: Section[] = [];
  // Each line gets a string of its own. A part of a longer string would keep that one in memory.
  const textAt = (start: number): string => {
    const end = content.indexOf(NEWLINE, start);
    return content.toString('latin1', start, end < 0 ? content.length : end);
  };
  const endsSection = (start: number): boolean => {
    if (start >= content.length) return true;
    const text = textAt(start);
    return content[start - 1] === NEWLINE && isHeader(known.get(text)?.lines[0] ?? tokenize(text));
  };

  for (let at = 0; at < content.length;) {
    const start = at;
    const old = known.get(textAt(start));
    const end = start + (old?.text.length ?? 0);
    if (old?.text === content.toString('latin1', start, end) && endsSection(end)) {
      sections.push(old);
      at = end;
      if (budget.consume(0.5, end - start)) yield;
      continue;
    }
    const oldLines = new Map(old?.lines.map((line) => [line.text, line]));
    const lines: Line[] = [];
    while (at < content.length) {
      const text = textAt(at);
      const oldLine = oldLines.get(text);
      const line = oldLine ?? tokenize(text);
      if (lines.length > 0 && isHeader(line)) break;
      lines.push(line);
      at += text.length + 1;
      if (budget.consume(oldLine === undefined ? 1 : 0.25, text.length)) yield;
    }
    sections.push(createSection(content.toString('latin1', start, at), lines));
  }
  return { content: ownedBytes(content), sections };
}

function isHeader(line: Line | undefined): boolean {
  return SECTIONS.has(line?.words[0]);
}

function createSection(text: string, lines: readonly Line[]): Section {
  const kind = isHeader(lines[0]) ? (lines[0]?.words[0] ?? '') : '';
  const directives = lines.filter(
    (line) => line.words.length > 0 && !isHeader(line) && !isBackendServer({ kind }, line),
  );
  return { kind, text, lines, directives };
}

/** Peers and rings have `server` lines too. */
export function isBackendServer(section: Pick<Section, 'kind'>, { words }: Line): boolean {
  return words[0] === 'server' && isBackend(section);
}

export function isBackend({ kind }: Pick<Section, 'kind'>): boolean {
  return kind === 'backend' || kind === 'listen';
}

/** The name of a section; '' if it has none. */
export function nameOf({ lines: [header] }: Section): string {
  const name = header?.words[1] ?? '';
  return name === 'from' ? '' : name;
}

/** False for most other files, such as a map, a Lua script or an error page. */
export function looksLikeConfiguration({ sections }: Document): boolean {
  const [first] = sections;
  if (first?.kind !== '') return first !== undefined;
  return sections.length > 1 && first.directives.every(({ words }) => words[0]?.startsWith('.'));
}

/** A configuration file, with the path by which messages name it. */
export interface Source {
  readonly path: string;
  readonly document: Document;
}

export function sectionsIn(sources: readonly Source[]): readonly Section[] {
  return sources.flatMap(({ document }) => document.sections);
}

/** A section and its file. */
export interface Place {
  readonly source: Source;
  readonly section: Section;
}

/** A line and where it is. */
export interface HaproxyStatement extends Place {
  readonly line: Line;
}

/**
 * Finds the directives with one of these keywords. Only HAProxy knows whether it reads one that `isConditional`: that
 * line, or the first of its section, is in an `.if` block.
 */
export function findDirectives(
  sources: readonly Source[],
  keywords: readonly string[],
): readonly (HaproxyStatement & { readonly isConditional: boolean })[] {
  const wanted: ReadonlySet<string | undefined> = new Set(keywords);
  const found = [];
  for (const source of sources) {
    let depth = 0;
    for (const section of source.document.sections) {
      const isSectionConditional = depth > 0;
      for (const line of section.directives) {
        const keyword = line.words[0];
        if (keyword === '.if') depth++;
        else if (keyword === '.endif') depth--;
        if (wanted.has(keyword))
          found.push({ source, section, line, isConditional: isSectionConditional || depth > 0 });
      }
    }
  }
  return found;
}

/** Such as "/etc/haproxy/haproxy.cfg:12: `balance`". The keyword is by default the first word of the line. */
export function describeStatement(
  { source, section, line }: HaproxyStatement,
  keyword = line.words[0],
): string {
  const { sections } = source.document;
  const linesBefore = sections
    .slice(0, sections.indexOf(section))
    .reduce((sum, { lines }) => sum + lines.length, 0);
  const what = keyword === undefined ? 'a comment' : `\`${decode(keyword.slice(0, MAX_KEYWORD_LENGTH))}\``;
  return `${source.path}:${linesBefore + section.lines.indexOf(line) + 1}: ${what}`;
}

/**
 * Returns, for each proxy, the `defaults` sections that it inherits from, the most general one first. A proxy whose
 * `from` names no section is left out.
 */
export function inheritance(sources: readonly Source[]): ReadonlyMap<Section, readonly Place[]> {
  const chains = new Map<Section, readonly Place[]>();
  const named = new Map<string, readonly Place[] | undefined>();
  /** It applies to the proxies of later files too. */
  let latest: readonly Place[] | undefined = [];
  for (const source of sources) {
    for (const section of source.document.sections) {
      const words = section.lines[0]?.words ?? [];
      const from = words.at(-2) === 'from' ? words.at(-1) : undefined;
      if (section.kind === 'defaults') {
        const base: readonly Place[] | undefined = from === undefined ? [] : named.get(from);
        latest = base && [...base, { source, section }];
        named.set(nameOf(section), latest);
        continue;
      }
      const chain = from === undefined ? latest : named.get(from);
      if (chain !== undefined) chains.set(section, chain);
    }
  }
  return chains;
}

/**
 * Tells whether a proxy is `disabled`, also by its defaults. Such a proxy opens no sockets and gets no requests.
 * `certainty` decides about lines in `.if` blocks, whose conditions confetd doesn't evaluate.
 */
export function disabledProxies(
  sources: readonly Source[],
  certainty: 'possibly' | 'certainly',
): (section: Section) => boolean {
  const states = new Map<Section, boolean>();
  for (const { section, line, isConditional } of findDirectives(sources, ['disabled', 'enabled'])) {
    const isDisabled = line.words[0] === 'disabled';
    if (!isConditional || isDisabled === (certainty === 'possibly')) states.set(section, isDisabled);
  }
  if (states.size === 0) return () => false;
  const chains = inheritance(sources);
  return (section) => {
    const defaults = ['frontend', 'listen', 'backend'].includes(section.kind) ? chains.get(section) : [];
    const sections = [...(defaults ?? []).map((parent) => parent.section), section];
    return states.get(sections.findLast((one) => states.has(one)) ?? section) === true;
  };
}

/** Caches a function of a section or a line, which stay the same objects for as long as they don't change. */
export function memoize<K extends object, V extends object>(compute: (key: K) => V): (key: K) => V {
  const values = new WeakMap<K, V>();
  return (key) => values.getOrInsertComputed(key, () => compute(key));
}
