import { readServer, type Server } from './server.js';

/** A configuration file, with the servers of its backends apart from everything else. */
export interface Configuration {
  /** All other lines, without comments. */
  readonly frame: readonly string[];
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
  /** The settings at this place: a `default-server` further below doesn't count. */
  readonly settings: Settings;
}

/** What a backend has inherited from a `defaults` section, and then set itself, as far as servers depend on it. */
interface Settings {
  /** The keywords of all `default-server` lines so far. */
  readonly defaultServer: string;
  readonly balance: string;
  readonly cookie: boolean;
  /** False if some of it may be in another file. */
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

const NOTHING_SET: Settings = { defaultServer: '', balance: 'roundrobin', cookie: false, known: true };
const UNKNOWN: Settings = { ...NOTHING_SET, balance: 'unknown', known: false };

const QUOTES = /["'\\]/;
/** A line that begins a section has no other characters. */
const NAMES = /^[\w.:\s-]+$/;

/**
 * Parses a file that HAProxy accepts. Returns undefined if it contains conditions, which only HAProxy can evaluate, or
 * if it isn't a configuration but a map, a Lua script or an error page, where a `#` doesn't begin a comment.
 */
export function readConfiguration(file: Buffer): Configuration | undefined {
  const frame: string[] = [];
  const backends: Backend[] = [];
  const defaults = new Map<string, Settings>();
  /** Applies to sections without `from`. It may come from an earlier file. */
  let latest = UNKNOWN;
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
    const [, keyword = '', second = ''] = /^(\S+)\s*(\S*)/.exec(text) ?? [];
    if (keyword.startsWith('.')) return undefined;
    if (section === '' && !(SECTIONS.has(keyword) && NAMES.test(text))) return undefined;
    if (keyword === 'server' && (section === 'backend' || section === 'listen')) {
      servers.push({ name: second, text, settings });
      continue;
    }
    frame.push(text);
    if (SECTIONS.has(keyword)) {
      endSection();
      section = keyword;
      servers = [];
      const [, from] = /\sfrom\s+(\S+)/.exec(text) ?? [];
      name = second === 'from' ? '' : second;
      const base = from === undefined ? latest : defaults.get(from);
      // A defaults section begins anew unless it names another one.
      settings = section === 'defaults' && from === undefined ? NOTHING_SET : (base ?? UNKNOWN);
    } else if (keyword === 'balance') settings = { ...settings, balance: second };
    else if (keyword === 'cookie' || keyword === 'dynamic-cookie-key')
      settings = { ...settings, cookie: true };
    else if (keyword === 'default-server') {
      const defaultServer = `${settings.defaultServer} ${text.slice(keyword.length).trim()}`.trim();
      settings = { ...settings, defaultServer };
    }
  }
  endSection();
  return section === '' ? undefined : { frame, backends };
}

/** Parses a `server` line. Returns undefined if only HAProxy understands it. */
export function serverOf({ text, settings }: ServerLine): Server | undefined {
  const { defaultServer, known } = settings;
  if (QUOTES.test(text) || QUOTES.test(defaultServer)) return undefined;
  return readServer(known ? defaultServer.split(/\s+/).filter(Boolean) : undefined, text.split(/\s+/));
}

function withoutComment(line: string): string {
  const comment = line.indexOf('#');
  // In quotes and after a backslash, it may be another character like any other.
  return (comment < 0 || QUOTES.test(line.slice(0, comment)) ? line : line.slice(0, comment)).trim();
}
