import type { Pair } from '../backends/index.ts';
import type { ConfetdError, ErrorPosition } from '../lib/index.ts';
import type { Memory, ReadOnlyDisk } from '../lib/io/index.ts';
import type { FileSyntax } from '../lib/syntax/index.ts';
import type { KeyCopies } from './key-copies.ts';
import type { Lookup, LookupCache } from './lookups.ts';
import type { TagNames } from './tag-names.ts';

/** What the first argument of a function that reads the store names. */
export type KeyArgument = 'key' | 'glob' | 'directory';

/**
 * The keys that a template sees, at one revision and without the prefix. Every lookup is recorded as a dependency, except
 * for those of {@link KeyDiagnostics}.
 */
export interface KeyView extends KeyDiagnostics {
  readonly revision: number;
  /** The prefix that is stripped from the backend's keys: '', or a path without a trailing slash. */
  readonly prefix: string;
  /** Whether `get` and `getv` return '' for a missing key or, by default, throw an error. */
  readonly missingKey?: 'error' | 'zero';
  get(key: string): Pair | undefined;
  /** Gets the directories that the render copies into maps. */
  readonly copies: KeyCopies;
  /** Called if a value has an undeclared field whose name is almost that of an absent optional one. */
  onMisspelledField?(field: MisspelledField): void;
  /** Called with the keys of a list whose values have passed a validation. */
  onValid?(pattern: string, keys: readonly string[]): void;
  /** Called for each key or pattern whose values are validated, whether or not such keys exist. */
  onValidation?(validation: Validation): void;
  /** Whether all keys come from the environment, so that nobody can write one. */
  readonly isEnvironment?: boolean;
  /** Called when the render is about to fail because a key doesn't exist. */
  onMissing?(): void;
  /** Returns the environment variable that a key comes from or, if the key is missing, that would set it. */
  variableOf?(key: string): string | undefined;
  /** Returns the pairs whose key matches a path.Match glob (`*` never matches a slash), sorted by key. */
  glob(pattern: string): readonly Pair[];
  /**
   * Returns all keys below each directory that matches `pattern`, has no value, and has a key that matches one of
   * `fields` or misspells a `required` name. If {@link glob} has read the pattern, the directories count as entries of
   * that list.
   */
  globDirectories?(
    pattern: string,
    fields: readonly string[],
    required: readonly string[],
  ): ReadonlyMap<string, readonly Pair[]>;
  /**
   * Returns the sorted names of the keys and directories directly under a path, and the base name of the path itself if
   * it is a key (confd's `ls`).
   */
  ls(path: string): readonly string[];
  /** Returns the sorted names of the directories directly under a path. */
  lsdir(path: string): readonly string[];
  /** Returns what a name in a directory stands for. The directory has no trailing slash; '' is the root. */
  entry(directory: string, name: string): KeyEntry;
  /** Returns everything that is directly in a directory, sorted by name. */
  entries(directory: string): readonly KeyEntry[];
  /** Whether only environment variables make up a directory, as `APP_DB_URL` does for `/app/db`. */
  isVariableGroup(directory: string): boolean;
  /** The variables that were read by a name such as `APP_PORT`, although another layer decides the value of their key. */
  bypassedKeys?(): readonly { readonly variable: string; readonly key: string }[];
  /** Whether the template would see a key that matches the path, if one existed. It isn't recorded. */
  canExist(path: string, kind: KeyArgument): boolean;
}

/**
 * Lookups for the text of errors and warnings. They aren't recorded as dependencies, so a template's output must never
 * depend on them: it wouldn't be rendered again when their results change.
 */
export interface KeyDiagnostics {
  /** Returns the sorted names of everything that is directly in a directory. */
  names(directory: string): readonly string[];
  /** Whether a key or directory exists. */
  has(path: string): boolean;
  /**
   * Returns the revision of the last put of a key or, for a path with a trailing slash, of any key below it; 0 if there
   * is none.
   */
  modRevision(path: string): number;
  /** Returns the keys that have been read so far and pass a test. */
  keysWhere(test: (value: string, key: string) => boolean): readonly string[];
}

/** A call of `validGetv` or `validGets`. Its key or pattern has no prefix. */
export interface Validation {
  readonly kind: 'key' | 'glob';
  readonly path: string;
  readonly type: string;
  /** Returns why a pair is invalid, without quoting its value; undefined if it is valid. */
  readonly check: (value: string, key: string) => string | undefined;
}

/** A name in a directory. It can be a key, a directory, both or neither. */
export interface KeyEntry {
  readonly name: string;
  /** The directory's path, a slash and the name. */
  readonly key: string;
  readonly value: string | undefined;
  readonly isDirectory: boolean;
}

/** A list that a render has read. `path` is a pattern, or a directory with a trailing slash. Both include the prefix. */
export interface ListLookup {
  readonly kind: 'glob' | 'ls' | 'lsdir';
  readonly path: string;
  /** The number of entries, including invalid ones. */
  readonly size: number;
  /** How many times the render has read the list. */
  readonly reads: number;
}

/** A value has the field `found`, and lacks the optional field `declared`. */
export interface MisspelledField {
  readonly found: string;
  readonly declared: string;
  /** The key of the value, without the prefix, if that is known. */
  readonly key?: string;
  /** Set if no item of a list has `declared`. It is then misspelled even if the template also names `found`. */
  readonly isInNoItem?: boolean;
}

/** What tells the keys that a render has used from those that it has only listed or copied. Names have the prefix. */
export interface Listings {
  readonly names: TagNames;
  readonly copies: KeyCopies | undefined;
  /** Whether a directory was listed, other than for a copy. */
  has(directory: string): boolean;
  /** Whether such a list, or that of a pattern, has the key itself. */
  returnsKey(name: string): boolean;
}

/** The keys that a render has read. A change that affects none of them can't change the output. */
export interface Dependencies {
  isAffectedBy(key: string): boolean;
  /** Like that, but false for a key that only makes a directory exist of which other keys are read by name. */
  reads(key: string): boolean;
  /** Undefined unless the render has run to its end, and each key has only one name, unlike a variable. */
  readonly listings: Listings | undefined;
  /** The misspelled fields that the template doesn't name. */
  readonly misspelledFields: readonly MisspelledField[];
  /** Whether the render has listed keys, by patterns or directories, and this key is in none of those lists. */
  isOutsideLists(key: string): boolean;
  /** For each of the render's validations that covers a key, why it would reject a value, or undefined. */
  validate(key: string, value: string): readonly (string | undefined)[];
  /** `keys` and `directories` include the prefix; `patterns` are globs that match keys without it. */
  readonly keys: ReadonlySet<string>;
  readonly directories: ReadonlySet<string>;
  /** See {@link Template.sourceKeys}. */
  readonly sources?: ReadonlySet<string>;
  readonly patterns: Iterable<string>;
  readonly lists: Iterable<ListLookup>;
  /** The keys, with the prefix, that were read and whose values differ from their text in a YAML file. */
  readonly converted?: ReadonlySet<string> | undefined;
  /** Names, with the prefix, of which the render has asked whether they are directories. Any key below them counts. */
  readonly trees: ReadonlySet<string>;
  /** The directories, with the prefix, in which single entries were looked up. */
  readonly records: ReadonlySet<string>;
  /** For each directory that was only found to exist: its name and one of its keys, with the prefix. */
  readonly markers: ReadonlySet<string>;
  /** The names of those directories alone. */
  readonly foundDirectories: ReadonlySet<string>;
  /** The names and patterns that lack a leading slash, and so never match a key, as the template wrote them. */
  readonly relative: ReadonlySet<string>;
  /** `private` if a value from Vault was read, `inherited` for a private key or file, `suspected` for a likely secret. */
  readonly secrecy?: 'private' | 'inherited' | 'suspected' | undefined;
  /** Whether any of the lookups found a key. */
  readonly found: boolean;
  /** The newest revision of the values that were read; 0 if the source has no revisions per key. */
  readonly newest: number;
}

export interface RenderContext {
  readonly keys: KeyView;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The template's path and the destination, available as `@src` and `@dest`. */
  readonly src: string;
  readonly dest: string;
  /** How the destination is read. By default, as a shell script if the template has a shell's `#!`, and otherwise as lines. */
  readonly syntax?: FileSyntax | undefined;
  /** Called with the syntax that applies. */
  readonly onSyntax?: (syntax: FileSyntax) => void;
  /** Called for each value that the destination's reader would take for syntax, before the render fails. */
  readonly onRefusal?: ((refusal: RefusedValue) => void) | undefined;
  /** The item of a `for_each`, available as `@item` and `@name`. */
  readonly item?: { readonly key: string; readonly name: string };
  /** Whether warnings must not quote any part of the output. */
  readonly isSensitive?: boolean;
  /** Time for `datetime` in Unix milliseconds. It stays the same until a dependency changes. */
  readonly nowMs: number;
  /** Called with the name of each function that reads the time. */
  readonly onTimeRead?: (name: string) => void;
  /** Clock.monotonicMs() at which the render is aborted. */
  readonly deadlineMs: number;
  /** Maximum size of the output in bytes. */
  readonly maxBytes: number;
  readonly monotonicMs: () => number;
  /** Without it, the memory of the render isn't limited. */
  readonly memory?: Memory | undefined;
  /** Results of earlier lookups. A render that needs a missing one throws {@link MissingLookups}. */
  readonly lookupCache?: LookupCache;
  /** Called at the end of each run, once for each lookup that the template requested. */
  readonly onLookup?: (lookup: Lookup) => void;
}

export interface RefusedValue {
  /** The file, line and column of the tag that prints it. */
  readonly tag: string;
  /** The value as it would be printed, which may be a secret. */
  readonly text: string;
  /** Returns the keys that it may come from, without the prefix. Searches all keys that the render has read. */
  keys(): readonly string[];
  error(): ConfetdError;
}

export interface RenderResult {
  readonly text: string;
  /** A few lines about the names that DNS hasn't answered, and about the keys that the template has skipped. */
  readonly warnings: readonly string[];
  /** All of those keys, by `SkippedKey.key`; absent if there are none. */
  readonly skipped?: ReadonlyMap<string, SkippedKey>;
  /** The lists of which all entries were skipped. */
  readonly invalidLists?: readonly string[];
  /** The first few mistakes that didn't stop the render, each with its position and without values; absent if there are none. */
  readonly mistakes?: readonly string[];
  /** Where a Go template has its mistakes. `file` is only a base name. */
  readonly mistakePositions?: readonly ErrorPosition[];
  /** Whether the result may be what was meant in spite of all mistakes, as with a word such as `off` in a condition. */
  readonly mayBeMeant?: boolean;
  /**
   * Whether all mistakes show only with today's keys: words such as `off`, and loops over directories without keys or a
   * near miss. They fail nothing, or else a template that has passed would refuse a value such as 0.
   */
  readonly hasOnlyNotes?: boolean;
}

/** A key that a function such as `validGets` has left out. */
export interface SkippedKey {
  /** With the resource's prefix. A directory ends with a slash. */
  readonly key: string;
  /** What is wrong with the key, and what the file has instead. */
  readonly reason: string;
  /** Of its last change; 0 if the source doesn't say. */
  readonly revision: number;
}

/** A name in a template, such as `app.name`, that always stands for the same key or directory. */
export interface KeyPath extends ErrorPosition {
  readonly text: string;
  /** Without the prefix. */
  readonly key: string;
}

/** A compiled template. Rendering is synchronous and depends only on the context. */
export interface Template {
  /** The files to watch: the template itself first, then those it includes. */
  readonly files: readonly string[];
  /** The template and the files that it includes by a literal name. A computed name adds a whole directory to `files`. */
  readonly namedFiles?: readonly string[] | undefined;
  /** Set for a stored template: the keys, and directories of keys, that it was compiled from or has looked for. */
  readonly sourceKeys?: readonly string[];
  readonly keyPaths?: readonly KeyPath[];
  readonly names?: TagNames;
  /**
   * @throws {ConfetdError} `template`, with a message that names the file and the position.
   * @throws {MissingLookups} If the result of a lookup isn't in the context's cache.
   */
  render(context: RenderContext): RenderResult;
}

/** The disk operations that a template language needs. */
export type TemplateDisk = ReadOnlyDisk;

/** What begins and what ends an action of a Go template. */
export type Delimiters = readonly [left: string, right: string];
