import { closestMatch, printableLine, truncated, truncatedList } from '../../../lib/text/index.ts';
import { variableAdvice, variableToSet } from '../../error-keys.ts';
import { FunctionError } from '../../function.ts';
import { type Phrase, phrase, plain } from '../../phrase.ts';
import { quotedKey } from '../../skipped-keys.ts';
import { describeValue, isAbsent, isList } from '../../values.ts';
import { looksLikeVariable } from '../../variable-names.ts';
import { type Data, fieldNames, fieldOf, holderOf, singleValue, WithArguments } from './data.ts';
import { Directory } from './directory.ts';
import { ESCAPE_ADVICE, isGoVariable } from './foreign-tags.ts';
import type { Name } from './misplaced-names.ts';
import type { HandlebarsRun } from './run.ts';
import { VARIABLES } from './variables.ts';

/**
 * Whether a value may be absent, and what it is for. `value` is a single value, `data` may also have entries, and a
 * `list` is for a loop. A list is optional if the loop has an else part. For a `condition`, its block decides between
 * an optional value and optional data.
 */
export type Need = `${'' | 'optional '}${'value' | 'data' | 'list'}` | 'condition';

export function isRequired(need: Need): boolean {
  return need === 'value' || need === 'data' || need === 'list';
}

/** Whether a group of environment variables is wanted as such. */
export function acceptsGroup(need: Need): boolean {
  return need !== 'value' && need !== 'optional value' && need !== 'condition';
}

/** The part of a name such as `../a.b` that follows its start, which Handlebars resolves. */
export interface Path extends Name {
  /** `implicit`: the context, without `this` or `..`. `named`: a block parameter or a variable. */
  readonly start: 'implicit' | 'this' | 'named' | 'lookup';
  readonly need: Need;
  /** Whether the name stands for the same key in every render. */
  readonly isLiteralKey?: boolean;
  /** Whether the template loops over the value, or reads its fields. */
  readonly needsEntries?: () => boolean;
  /** For an argument of a partial: the need of the partial's loops over it, if it has any. */
  readonly needOfLoops?: () => Need | undefined;
  /** Block parameters that may have been meant. */
  readonly alternatives?: () => readonly string[];
}

/** Bounds for the names that an error compares and shows. */
const MAX_COMPARED_NAMES = 1000;
const MAX_SHOWN_NAMES = 8;
const MAX_NAME_LENGTH = 40;

/** Follows a path from its start. Of the directories on the way, none is read unless the result is absent. */
export function follow(run: HandlebarsRun, start: Data, path: Path): Data {
  const { fields } = path;
  if (path.overridesOuter !== undefined) run.observeOptionalName(path, start);
  let data = start;
  for (let index = 0; index < fields.length; index++) {
    const name = fields[index] ?? '';
    const holder = holderOf(data, name);
    const isLast = index === fields.length - 1;
    if (!(holder instanceof Directory)) data = strictField(holder, name);
    else if (!isLast && (index < fields.length - 2 || fields.at(-1) !== 'length')) data = holder.child(name);
    else if (name === 'length' && isLast) data = lengthOf(holder, index === 0 ? path.start : 'named');
    else data = holder.get(name) ?? (path.needsEntries?.() ? holder.groupOfVariables(name) : undefined);
    // Consul stores an empty folder as a key without a value.
    const isEmptyFolder = data === '' && isLast && path.need.endsWith('list');
    if ((data === undefined || isEmptyFolder) && holder instanceof Directory)
      return missingKey(run, start, path, holder.child(name), index);
  }
  if (typeof data === 'object' && !acceptsGroup(path.need) && path.need !== 'condition') {
    const single = singleValue(data);
    if (single === undefined && data instanceof Directory) return missingKey(run, start, path, data, 0);
    data = single;
  }
  if ((data === undefined || data === null) && isRequired(path.need)) throw absentError(run, start, path);
  return data;
}

/** `directory.length` is the number of entries. A key with that name is reached by `this.length` or `lookup`. */
function lengthOf(directory: Directory, start: Path['start']): Data {
  const entry = directory.get('length');
  if (start === 'implicit' || start === 'lookup') return entry;
  if (entry === undefined) return directory.list().entries.length;
  if (start === 'this') return entry;
  throw new FunctionError(
    phrase`.length is ambiguous, because ${quotedKey(directory.keys, `${directory.path}/length`)} exists: write (lookup \u2026 "length") for that key, or (len \u2026) for the number of entries`,
  );
}

/** Rejects a field of JSON that hasn't been parsed, which a condition would take for false. */
function strictField(data: Data, name: string): Data {
  const field = fieldOf(data, name);
  if (field !== undefined || typeof data !== 'string' || !/^\s*\{\s*"/.test(data)) return field;
  throw new FunctionError(
    phrase`text has no field ${shown(name)}: parse it first, as in {{#with (json \u2026)}}`,
  );
}

/** Returns the result of a path whose field number `index` is the missing key `absent`, or throws. */
function missingKey(run: HandlebarsRun, start: Data, path: Path, absent: Directory, index: number): Data {
  const { keys } = run;
  const isLiteral = namesLiteralKey(start, path);
  const quoted = quotedKey(keys, absent.path);
  const key = isLiteral ? plain(quoted) : quoted;
  const [, variable = ''] = /^(?:process\.)?env\.(\w+)$/i.exec(path.text) ?? [];
  // Other template languages have the variables in an object `env`.
  if (path.isLiteralKey && looksLikeVariable(variable) && keys.isEnvironment && keys.has(`/${variable}`))
    throw new FunctionError(plain(`${path.text} doesn't read the variable ${variable}: write ${variable}`));
  // A single name in a partial may be an argument that this call leaves out.
  const mayBeArgument = run.isInPartial && path.fields.length === 1;
  if (!mayBeArgument && path.start !== 'lookup' && !keys.canExist(absent.path, 'directory')) {
    if (isGoVariable(path.text)) throw absentError(run, start, path);
    const reason = phrase`can't match any key: ${key} lies outside the keys of this resource`;
    const meant = suggestion(run, start, path);
    const advice =
      meant === '' ? phrase`: add it to keys, or correct the name` : aboutNames(meant, start, path);
    throw new FunctionError(phrase`${plain(path.text)} ${reason}${advice}`);
  }
  let below = absent.path;
  for (const name of path.fields.slice(1, index + 1).reverse()) {
    below = below.slice(0, -name.length - 1);
    if (below !== '') strictField(keys.get(below)?.value, name);
  }
  const need = path.needOfLoops?.() ?? path.need;
  const isLoop = need.endsWith('list');
  // Guards have to know that the template has found an empty list.
  if (isLoop) absent.list();
  if (!isRequired(path.need)) return undefined;
  if (keys.missingKey === 'zero' || need === 'optional list') return isLoop ? [] : '';
  const reason = isLoop ? phrase`: there is no key below ${key}` : phrase`: key does not exist: ${key}`;
  const error = () =>
    absentError(run, start, { ...path, need }, reason, variableToSet(keys, absent.path, isLiteral));
  if (isLoop) {
    run.reportEmptyLoop(path, error, () => suggestion(run, start, path) !== '');
    return [];
  }
  keys.onMissing?.();
  throw error();
}

function absentError(
  run: HandlebarsRun,
  start: Data,
  path: Path,
  reason = plain(''),
  missingVariable?: Phrase,
): FunctionError {
  if (isGoVariable(path.text)) return new FunctionError(plain(`${path.text} is absent${ESCAPE_ADVICE}`));
  const advice = variableAdvice(missingVariable);
  const meant = suggestion(run, start, path);
  const joint = advice.text === '' ? ':' : ', or';
  const forValue = meant === '' ? `${joint} give it a default, as in (default "…" ${path.text})` : '';
  const remedy = path.need === 'list' ? `${joint} add an {{else}} part if the list may be empty` : forValue;
  const names = aboutNames(meant || existingFields(start, path), start, path);
  return new FunctionError(phrase`${plain(path.text)} is absent${reason}${names}${advice}${plain(remedy)}`, {
    missingVariable,
  });
}

/** Whether the template spells out the key of a path. Otherwise a value may have chosen the key, as with `lookup`. */
function namesLiteralKey(start: Data, path: Path): boolean {
  return (
    path.isLiteralKey === true || (path.start !== 'lookup' && start instanceof Directory && start.path === '')
  );
}

/** For a remark about the names that exist. Those of keys aren't secret, but the fields of a parsed value may be. */
function aboutNames(text: string, start: Data, path: Path): Phrase {
  return { text, summary: namesLiteralKey(start, path) ? text : '' };
}

/** Returns the field of an enclosing block or the similar name that was probably meant, or ''. */
function suggestion({ scope, variables }: HandlebarsRun, start: Data, path: Path): string {
  // `@name` is the name of a `for_each` item, and that of a loop's entry is `@key`.
  const isInLoopOverNames = typeof variables.key === 'string';
  if (path.text === '@name' && isInLoopOverNames) return ' (did you mean @key?)';
  const { data, name, index } = firstAbsent(start, path.fields);
  const isBare = index === 0 && path.start === 'implicit';
  let up = '../';
  for (let outer = isBare ? scope.outer : undefined; outer !== undefined; outer = outer.outer) {
    if (fieldNames(outer.data).includes(name)) {
      const isRoot = outer.data instanceof Directory && outer.data.path === '';
      return `: for that of ${isRoot ? 'the top level write @root.' : `the enclosing block write ${up}`}${path.text}`;
    }
    up += '../';
  }
  const names = fieldNames(data).slice(0, MAX_COMPARED_NAMES);
  if (name === 'length' && names.length > 0) return ': for the number of entries write (len …)';
  const others = isBare ? (path.alternatives?.() ?? []) : [];
  const variable = name === 'name' && isInLoopOverNames ? 'key' : name;
  if (isBare && VARIABLES.includes(variable) && variables[variable] !== undefined)
    return ` (did you mean @${variable}?)`;
  const match = closestMatch(name, [...names, ...others]);
  return match === undefined || match === name ? '' : ` (did you mean ${shown(match)}?)`;
}

/** Describes the value at which a path ends too early. */
function existingFields(start: Data, { fields }: Path): string {
  const { data, name } = firstAbsent(start, fields);
  // The names at the top level are unrelated to the path. With the env backend, they come from the whole environment.
  if (data instanceof Directory && data.path === '') return '';
  const names = fieldNames(data);
  if (names.length > 0) {
    const list = truncatedList(names.slice(0, MAX_SHOWN_NAMES).map(shown), MAX_SHOWN_NAMES, names.length);
    return names.includes(name) ? '' : ` (there ${names.length === 1 ? 'is' : 'are'} ${list})`;
  }
  if (data instanceof Directory || data instanceof WithArguments || isAbsent(data)) return '';
  return ` (${isList(data) ? `the list has ${data.length} items` : `${describeValue(data)} has no field ${shown(name)}`})`;
}

/** Returns the first field of a path that doesn't exist, and the data that lacks it. It reads no key. */
function firstAbsent(start: Data, fields: readonly string[]): { data: Data; name: string; index: number } {
  let data = start;
  for (const [index, name] of fields.entries()) {
    const holder = holderOf(data, name);
    const isStored = holder instanceof Directory;
    const next = isStored ? fieldNames(holder).includes(name) && holder.child(name) : fieldOf(holder, name);
    if (next === undefined || next === false || index === fields.length - 1) return { data, name, index };
    data = next;
  }
  return { data: undefined, name: '', index: -1 };
}

/** Names come from the store, so they may be long or contain control characters. */
function shown(name: string): string {
  return printableLine(truncated(name, MAX_NAME_LENGTH));
}
