/** What is known about a value before the render, so that `validate` finds mistakes in a loop that is still empty. */
import { didYouMean } from '../../../lib/text/index.ts';
import { URL_FIELDS } from '../../encoding/url.ts';
import type { ParamType, ResultType } from '../../function.ts';
import { UNPRINTABLE } from './print.ts';
import type { Usage } from './usage.ts';

export interface Known {
  readonly type: ResultType;
  /** Set if the value is that of a fixed key or directory; '' is the root. */
  readonly key?: string;
  /**
   * The same for all expressions that surely have the same value, such as `app.port` and, inside `{{#with app}}`, `port`.
   * That of a field is the ID of its holder, a slash and its name.
   */
  readonly id?: string | undefined;
}

export const UNKNOWN: Known = { type: 'any' };
export const ROOT: Known = { type: 'any', key: '', id: '' };

interface Traits {
  readonly description: string;
  /** The parameters that accept it, besides `any`. */
  readonly fits: readonly ParamType[];
  /** All of its fields, unless it is a list. */
  readonly fields?: readonly string[];
  /** The type of a list's items. */
  readonly item?: ResultType;
  /** Why it can't be printed. */
  readonly unprintable?: string;
}

const LIST = { description: 'a list', fits: ['list'], unprintable: UNPRINTABLE.list } as const;

/** A type without an entry may be anything. */
export const TRAITS: Partial<Record<ResultType, Traits>> = {
  string: { description: 'text', fits: ['string', 'int', 'bool'], fields: ['length'] },
  number: { description: 'a number', fits: ['int'], fields: [] },
  boolean: { description: 'true or false', fits: ['bool'], fields: [] },
  pair: { description: 'a pair', fits: [], fields: ['key', 'value'], unprintable: UNPRINTABLE.pair },
  url: { description: 'a URL', fits: ['map'], fields: URL_FIELDS, unprintable: UNPRINTABLE.map },
  pairs: { ...LIST, item: 'pair' },
  strings: { ...LIST, item: 'string' },
  numbers: { ...LIST, item: 'number' },
};

/** Returns what is known about a field, or the message that there can't be one. */
export function knownField({ type, key }: Known, name: string): Known | string {
  if (key !== undefined) {
    if (name === '' || name.includes('/'))
      return `${JSON.stringify(name)} can't match any key: write the key /a/b as a.b`;
    return name === 'length' ? UNKNOWN : { type: 'any', key: `${key}/${name}` };
  }
  const { description, fields, item } = TRAITS[type] ?? {};
  if (item !== undefined && !/^(length|\d+)$/.test(name)) return `a list has no field ${name}`;
  if (fields === undefined) return UNKNOWN;
  if (fields.includes(name)) return { type: name === 'length' ? 'number' : 'string' };
  const missing = `${description} has no field ${name}`;
  if (type === 'url' && name === 'port') return `${missing}: pass its host to splitHostPort`;
  return fields.length < 2 ? missing : `${missing}: it has ${fields.join(', ')}${didYouMean(name, fields)}`;
}

/** The names that are visible at a position in a file. */
export interface Frame {
  /** `this`, `..` and so on, as far as they are known. */
  readonly contexts: readonly Known[];
  readonly params: ReadonlyMap<string, Known>;
  /** Collects what the enclosing part of a block does with values. */
  readonly usage: Usage;
  /** Set for the arguments of a partial: see `Path.needOfLoops`. */
  readonly needOfLoops?: (id: string | undefined) => 'list' | 'optional list' | undefined;
  /** Set if the result of the expression is printed by `{{…}}`, tested or quoted: see `ignoresFinalBreak`. */
  readonly isLine?: boolean;
  /** Number of enclosing blocks. */
  readonly depth: number;
}
