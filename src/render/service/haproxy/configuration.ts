import { dependsOnServers, isKnownDirective } from './directives.js';
import { parseServer, type Server } from './server.js';

/** A configuration file, split into the servers of its backends and everything else. */
export interface Configuration {
  /** All other lines that aren't blank, including comments. */
  readonly otherLines: readonly string[];
  /** Whether a line can depend on the servers of any backend in a way that the runtime API doesn't preserve. */
  readonly dependsOnServers: boolean;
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
  readonly comment: string;
  /** The settings in effect at this line: a `default-server` further down doesn't apply. */
  readonly settings: Settings;
}

/** The settings of a backend that affect its servers, including those inherited from a `defaults` section. */
interface Settings {
  /** The keywords of all `default-server` lines so far. */
  readonly defaultServer: string;
  /** Undefined without a `balance` line. The default depends on the version. */
  readonly balance: string | undefined;
  readonly cookie: boolean;
  readonly mode: string;
  /** False if some of the settings may come from another file. */
  readonly hasDefaults: boolean;
  /** Whether all settings are in this file, and their effect on the runtime API is known. */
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

const DEFAULT_SETTINGS: Settings = {
  defaultServer: '',
  balance: undefined,
  cookie: false,
  mode: 'tcp',
  hasDefaults: true,
  known: true,
};
const UNKNOWN_SETTINGS: Settings = { ...DEFAULT_SETTINGS, hasDefaults: false, known: false };

const QUOTES = /["'\\]/;
/** The characters that a section header can contain. */
const SECTION_HEADER = /^[\w.:\s-]+$/;

/**
 * Parses a file that HAProxy accepts. Returns undefined if it contains conditions, which only HAProxy can evaluate, or
 * if it doesn't begin with a section, as a map, a Lua script or an error page usually doesn't.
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
  let isDependent = false;

  const endSection = (): void => {
    if (section === 'defaults') {
      latest = settings;
      defaults.set(name, settings);
    }
    if (section === 'backend' || section === 'listen') backends.push({ name, settings, servers });
  };
  // In Latin-1, different bytes are always different characters.
  for (const line of file.toString('latin1').split('\n')) {
    const [text, comment] = splitComment(line);
    if (text === '') {
      if (comment !== '') otherLines.push(line);
      continue;
    }
    isDependent ||= dependsOnServers(text);
    const [, keyword = '', argument = ''] = /^(\S+)\s*(\S*)/.exec(text) ?? [];
    if (keyword.startsWith('.')) return undefined;
    if (section === '' && !(SECTIONS.has(keyword) && SECTION_HEADER.test(text))) return undefined;
    if (keyword === 'server' && (section === 'backend' || section === 'listen')) {
      servers.push({ name: argument, text, comment, settings });
      continue;
    }
    otherLines.push(line);
    if (SECTIONS.has(keyword)) {
      endSection();
      section = keyword;
      servers = [];
      const [, from] = /\sfrom\s+(\S+)/.exec(text) ?? [];
      name = argument === 'from' ? '' : argument;
      const base = from === undefined ? latest : defaults.get(from);
      // A defaults section inherits nothing unless it has `from`.
      settings = section === 'defaults' && from === undefined ? DEFAULT_SETTINGS : (base ?? UNKNOWN_SETTINGS);
    } else settings = applyDirective(settings, text, keyword, argument);
  }
  endSection();
  return section === '' ? undefined : { otherLines, dependsOnServers: isDependent, backends };
}

/** Parses a `server` line. Returns undefined if only HAProxy understands it. */
export function parseServerLine({ text, settings }: ServerLine): Server | undefined {
  const { defaultServer } = settings;
  if (QUOTES.test(text) || QUOTES.test(defaultServer)) return undefined;
  return parseServer(defaultServer.split(/\s+/).filter(Boolean), text.split(/\s+/));
}

function applyDirective(settings: Settings, text: string, keyword: string, argument: string): Settings {
  if (!isKnownDirective(text)) return { ...settings, known: false };
  if (keyword === 'balance') return { ...settings, balance: argument };
  if (keyword === 'mode') return { ...settings, mode: argument };
  if (keyword === 'cookie') return { ...settings, cookie: true };
  if (keyword !== 'default-server') return settings;
  return {
    ...settings,
    defaultServer: `${settings.defaultServer} ${text.slice(keyword.length).trim()}`.trim(),
  };
}

function splitComment(line: string): readonly [text: string, comment: string] {
  const start = line.indexOf('#');
  // In quotes or after a backslash, `#` may be an ordinary character.
  if (start < 0 || QUOTES.test(line.slice(0, start))) return [line.trim(), ''];
  return [line.slice(0, start).trim(), line.slice(start)];
}
