import { parseServer, type Server } from './server.js';

/** A configuration file, split into the servers of its backends and everything else. */
export interface Configuration {
  /** All other lines, without comments. */
  readonly otherLines: readonly string[];
  readonly backends: readonly Backend[];
}

export interface Backend {
  readonly name: string;
  readonly settings: Settings;
  readonly servers: readonly ServerLine[];
}

export interface ServerLine {
  readonly name: string;
  readonly text: string;
  /** The settings in effect at this line: a `default-server` further down doesn't apply. */
  readonly settings: Settings;
}

/** The settings of a backend that affect its servers, including those inherited from a `defaults` section. */
interface Settings {
  /** The keywords of all `default-server` lines so far. */
  readonly defaultServer: string;
  readonly balance: string;
  readonly cookie: boolean;
  /** False if some of the settings may come from another file. */
  readonly known: boolean;
}

/** Every keyword that begins a section. */
const SECTIONS: ReadonlySet<string> = new Set([
  'acme',
  'backend',
  'cache',
  'crt-store',
  'defaults',
  'fcgi-app',
  'frontend',
  'global',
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

const DEFAULT_SETTINGS: Settings = { defaultServer: '', balance: 'roundrobin', cookie: false, known: true };
const UNKNOWN_SETTINGS: Settings = { ...DEFAULT_SETTINGS, balance: 'unknown', known: false };

const QUOTES = /["'\\]/;
/** The characters that a section header can contain. */
const SECTION_HEADER = /^[\w.:\s-]+$/;

/**
 * Parses a file that HAProxy accepts. Returns undefined if it contains conditions, which only HAProxy can evaluate, or
 * if it isn't a configuration but a map, a Lua script or an error page, where a `#` doesn't begin a comment.
 */
export function parseConfiguration(file: Buffer): Configuration | undefined {
  const otherLines: string[] = [];
  const backends: Backend[] = [];
  const defaults = new Map<string, Settings>();
  /** Applies to sections without `from`. It may come from an earlier file. */
  let latest = UNKNOWN_SETTINGS;
  let settings = latest;
  let section = '';
  let name = '';
  let servers: ServerLine[] = [];

  const endSection = (): void => {
    if (section === 'defaults') {
      latest = settings;
      defaults.set(name, settings);
    }
    if (section === 'backend' || section === 'listen') backends.push({ name, settings, servers });
  };
  for (const line of file.toString().split('\n')) {
    const text = withoutComment(line);
    if (text === '') continue;
    const [, keyword = '', argument = ''] = /^(\S+)\s*(\S*)/.exec(text) ?? [];
    if (keyword.startsWith('.')) return undefined;
    if (section === '' && !(SECTIONS.has(keyword) && SECTION_HEADER.test(text))) return undefined;
    if (keyword === 'server' && (section === 'backend' || section === 'listen')) {
      servers.push({ name: argument, text, settings });
      continue;
    }
    otherLines.push(text);
    if (SECTIONS.has(keyword)) {
      endSection();
      section = keyword;
      servers = [];
      const [, from] = /\sfrom\s+(\S+)/.exec(text) ?? [];
      name = argument === 'from' ? '' : argument;
      const base = from === undefined ? latest : defaults.get(from);
      // A defaults section inherits nothing unless it has `from`.
      settings = section === 'defaults' && from === undefined ? DEFAULT_SETTINGS : (base ?? UNKNOWN_SETTINGS);
    } else if (keyword === 'balance') settings = { ...settings, balance: argument };
    else if (keyword === 'cookie' || keyword === 'dynamic-cookie-key')
      settings = { ...settings, cookie: true };
    else if (keyword === 'default-server') {
      const defaultServer = `${settings.defaultServer} ${text.slice(keyword.length).trim()}`.trim();
      settings = { ...settings, defaultServer };
    }
  }
  endSection();
  return section === '' ? undefined : { otherLines, backends };
}

/** Parses a `server` line. Returns undefined if only HAProxy understands it. */
export function parseServerLine({ text, settings }: ServerLine): Server | undefined {
  const { defaultServer, known } = settings;
  if (QUOTES.test(text) || QUOTES.test(defaultServer)) return undefined;
  return parseServer(known ? defaultServer.split(/\s+/).filter(Boolean) : undefined, text.split(/\s+/));
}

function withoutComment(line: string): string {
  const comment = line.indexOf('#');
  // In quotes or after a backslash, `#` may be an ordinary character.
  return (comment < 0 || QUOTES.test(line.slice(0, comment)) ? line : line.slice(0, comment)).trim();
}
