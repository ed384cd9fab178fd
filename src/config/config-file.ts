import { readFileSync, statSync } from 'node:fs';
import type { Pair } from 'yaml';
import { type FlagSet, flagNames, visibleNames } from '../lib/flags/index.ts';
import { ConfetdError, loadPackage, messageOf, systemCode } from '../lib/index.ts';
import { decodeText, didYouMeanClause } from '../lib/text/index.ts';
import {
  type ConfigProblem,
  Fields,
  Positions,
  parseToml,
  readExec,
  type TomlTable,
} from '../render/confdir/index.ts';
import type { ExecSettings } from '../services/index.ts';

export interface ConfigFile {
  readonly path: string;
  readonly text: string;
  readonly table: TomlTable;
  /** Entries by flag name. */
  readonly entries: Readonly<Record<string, unknown>>;
  /** Messages about keys that match no flag. */
  readonly warnings: readonly string[];
}

const MAX_BYTES = 1 << 20;

/**
 * Reads confd's TOML or etcd's YAML: each flag under its own name, with `_` or `-`, and confd's own spellings (`nodes`,
 * `client_cakeys`). Returns undefined if the file doesn't exist.
 * @throws `config`, naming the file, the line and what was expected.
 */
export function readConfigFile(path: string, flags: FlagSet): ConfigFile | undefined {
  const text = readText(path);
  if (text === undefined) return undefined;
  const { table, entries: found } = parse(path, text);
  const entries: Record<string, unknown> = {};
  const warnings: string[] = [];
  const names = flagNames(flags);
  // These flags locate the file or make the process exit, so they can't be set in it.
  for (const name of ['config-file', 'version']) names.delete(name);
  for (const entry of found) {
    const { key, value, prefix = '' } = entry;
    const flag = names.get(key.replaceAll('_', '-'));
    if (flag === undefined) {
      const keyInFile = key.slice(prefix.length);
      const known = visibleNames(flags).filter((name) => name.startsWith(prefix));
      const hint = didYouMeanClause(
        keyInFile.replaceAll('_', '-'),
        known.map((name) => name.slice(prefix.length)),
      );
      warnings.push(`${entry.where}: unknown key ${JSON.stringify(keyInFile)}; it is ignored${hint}`);
    } else if (Object.hasOwn(entries, flag)) {
      warnings.push(`${entry.where}: ${key} sets --${flag} a second time; the first value is used`);
    } else entries[flag] = value;
  }
  return { path, text, table, entries, warnings };
}

/** If the extension doesn't decide, a file is YAML if it isn't valid TOML but contains a YAML mapping. */
function parse(
  path: string,
  text: string,
): { readonly table: TomlTable; readonly entries: readonly FileEntry[] } {
  const isYaml = /\.(?:ya?ml|json)$/i.test(path);
  const { table, error: syntaxError } = isYaml ? { table: {}, error: undefined } : parseToml(text);
  if (isYaml || (syntaxError !== undefined && !/\.toml$/i.test(path))) {
    const entries = yamlEntries(path, text);
    if (entries !== undefined) return { table: {}, entries };
    if (isYaml && text.replace(/^\s*#.*$/gm, '').trim() !== '') {
      throw new ConfetdError(
        'config',
        `--config-file ${path}: expected a YAML mapping, such as name: default`,
      );
    }
  }
  if (syntaxError !== undefined) {
    throw new ConfetdError(
      'config',
      `${path}:${syntaxError.line}:${syntaxError.column}: ${syntaxError.message}`,
    );
  }
  const positions = new Positions(text);
  const entries = Object.entries(table)
    // [exec] is a section, not a flag.
    .filter(([key]) => key !== 'exec')
    .map(([key, value]) => ({
      key,
      value,
      // A getter, because looking up a position loads a second parser, which only a warning needs.
      get where() {
        const position = positions.key([key]);
        return position === undefined ? path : `${path}:${position.line}:${position.column}`;
      },
    }));
  return { table, entries };
}

function readText(path: string): string | undefined {
  try {
    // Checked before opening: opening a named pipe would block until it has a writer.
    const stats = statSync(path);
    if (!stats.isFile()) throw new Error('not a regular file');
    if (stats.size > MAX_BYTES) throw new Error(`longer than ${MAX_BYTES} bytes`);
    return decodeText(readFileSync(path), path);
  } catch (error) {
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ENOTDIR') return undefined;
    throw new ConfetdError('config', `--config-file ${path} can't be read: ${messageOf(error)}`);
  }
}

/**
 * The command to supervise: `[exec]` of the file, overridden by the arguments after `--`. Undefined if there is none.
 * @throws `config`, naming the file, the line and what was expected.
 */
export function execSettings(
  file: ConfigFile | undefined,
  command: readonly string[] | undefined,
): ExecSettings | undefined {
  const { path, text, table } = file ?? { path: '', text: '', table: {} };
  const problems: ConfigProblem[] = [];
  const root = new Fields(table, [], path, new Positions(text), problems);
  const section = root.table('exec', '{ command = "…" }');
  const fields = section ?? new Fields({}, ['exec'], path, new Positions(''), problems);
  const settings = section === undefined && command === undefined ? undefined : readExec(fields, command);
  const errors = problems.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return settings;
  throw new ConfetdError(
    'config',
    errors.map(({ line, column, message }) => `${path}:${line}:${column}: ${message}`).join('\n'),
  );
}

/** A setting in a configuration file. */
interface FileEntry {
  /** The name of a flag. */
  readonly key: string;
  readonly value: unknown;
  /** `FILE:LINE:COLUMN` */
  readonly where: string;
  /** The prefix that the entry's section adds to its key, such as `peer-`. */
  readonly prefix?: string;
}

/** Sections of etcd's configuration file, each with the prefix that turns its keys into flag names. */
const SECTIONS: Readonly<Record<string, string>> = {
  'client-transport-security': '',
  'peer-transport-security': 'peer-',
};

/** Keys of these sections whose flags have other names. */
const FLAG_BY_KEY: Readonly<Record<string, string>> = {
  'allowed-cn': 'client-cert-allowed-cn',
  'allowed-hostname': 'client-cert-allowed-hostname',
  'peer-allowed-cn': 'peer-cert-allowed-cn',
  'peer-allowed-hostname': 'peer-cert-allowed-hostname',
};

/**
 * Parses etcd's YAML file, and flattens its sections to flag names. Returns undefined if the text isn't a YAML mapping.
 * @throws `config`, naming the line.
 */
function yamlEntries(path: string, text: string): readonly FileEntry[] | undefined {
  // Loaded only when needed, because it takes 10 ms.
  const { isMap, isNode, isScalar, LineCounter, parseDocument } = loadPackage('yaml');
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false, logLevel: 'error' });
  const { contents, errors } = document;
  if (!isMap(contents)) return undefined;
  const locate = (offset: number): string => {
    const { line, col } = lineCounter.linePos(offset);
    return `${path}:${line}:${col}`;
  };
  const [error] = errors;
  if (error !== undefined) throw new ConfetdError('config', `${locate(error.pos[0])}: ${error.message}`);
  const entries: FileEntry[] = [];
  const add = ({ key, value }: Pair, prefix: string): void => {
    const name = isScalar(key) ? String(key.value) : '';
    const where = locate(isScalar(key) ? (key.range?.[0] ?? 0) : 0);
    const section = prefix === '' ? SECTIONS[name] : undefined;
    if (section !== undefined && isMap(value)) {
      for (const pair of value.items) add(pair, section);
      return;
    }
    const flag = `${prefix}${name}`;
    entries.push({ key: FLAG_BY_KEY[flag] ?? flag, value: toValue(value, where), where, prefix });
  };
  const toValue = (node: unknown, where: string): unknown => {
    try {
      return isNode(node) ? node.toJS(document) : node;
    } catch (error) {
      throw new ConfetdError('config', `${where}: ${messageOf(error)}`, { cause: error });
    }
  };
  for (const pair of contents.items) add(pair, '');
  return entries;
}
