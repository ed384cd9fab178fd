import { createRequire } from 'node:module';
import type { Pair } from 'yaml';
import { ConfetdError, messageOf } from '../../lib/index.js';

/** A setting in a configuration file. */
export interface FileEntry {
  /** The name of a flag. */
  readonly key: string;
  readonly value: unknown;
  /** `FILE:LINE:COLUMN` */
  readonly where: string;
  /** What the file's section puts before its keys. */
  readonly prefix?: string;
}

/** Sections of etcd's configuration file, and what is put before their keys to make the name of a flag. */
const SECTIONS: Readonly<Record<string, string>> = {
  'client-transport-security': '',
  'peer-transport-security': 'peer-',
};

/** Keys of these sections whose flags have other names. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  'allowed-cn': 'client-cert-allowed-cn',
  'allowed-hostname': 'client-cert-allowed-hostname',
  'peer-allowed-cn': 'peer-cert-allowed-cn',
  'peer-allowed-hostname': 'peer-cert-allowed-hostname',
};

/**
 * The settings in etcd's YAML file; those of its sections have the names of the flags. Undefined if the text isn't a
 * YAML mapping. Fails with `config`, naming the line.
 */
export function yamlEntries(path: string, text: string): readonly FileEntry[] | undefined {
  // Loaded only when needed, because it takes 10 ms.
  const { isMap, isNode, isScalar, LineCounter, parseDocument } = createRequire(import.meta.url)(
    'yaml',
  ) as typeof import('yaml');
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const { contents, errors } = document;
  if (!isMap(contents)) return undefined;
  const placeOf = (offset: number): string => {
    const { line, col } = lineCounter.linePos(offset);
    return `${path}:${line}:${col}`;
  };
  const [error] = errors;
  if (error !== undefined) throw new ConfetdError('config', `${placeOf(error.pos[0])}: ${error.message}`);
  const entries: FileEntry[] = [];
  const add = ({ key, value }: Pair, prefix: string): void => {
    const name = isScalar(key) ? String(key.value) : '';
    const where = placeOf(isScalar(key) ? (key.range?.[0] ?? 0) : 0);
    const section = prefix === '' ? SECTIONS[name] : undefined;
    if (section !== undefined && isMap(value)) {
      for (const pair of value.items) add(pair, section);
      return;
    }
    const flag = `${prefix}${name}`;
    entries.push({ key: OTHER_NAMES[flag] ?? flag, value: contentOf(value, where), where, prefix });
  };
  const contentOf = (node: unknown, where: string): unknown => {
    try {
      return isNode(node) ? node.toJS(document) : node;
    } catch (error) {
      throw new ConfetdError('config', `${where}: ${messageOf(error)}`, { cause: error });
    }
  };
  for (const pair of contents.items) add(pair, '');
  return entries;
}
