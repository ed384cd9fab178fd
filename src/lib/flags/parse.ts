import { parseDuration } from '../duration.ts';
import { ConfetdError } from '../errors.ts';
import { closestMatch } from '../text/did-you-mean.ts';
import { parseBool } from '../text/go-strconv.ts';
import type { FlagSet, FlagSpec } from './spec.ts';

/** A duration is in milliseconds. */
export type FlagValue = FlagSpec['default'];

/** Values of a set of flags, typed by the kind of each flag. */
export type FlagValues<Flags extends FlagSet> = { readonly [Name in keyof Flags]: Flags[Name]['default'] };

/** Flags as given on the command line, before defaults are applied, and the remaining arguments. */
export interface GivenFlags {
  /** Values by the flag's main name; a list holds all of its values. */
  readonly given: ReadonlyMap<string, FlagValue>;
  readonly rest: readonly string[];
  /** Number of arguments in `rest` that precede `--`; undefined if there is no `--`. */
  readonly restBeforeDashes: number | undefined;
  /** `-h`, `--help` or `--help-all`, with one dash or two. */
  readonly help: boolean;
  /** One for each flag that takes one value, but was given with several. */
  readonly warnings: readonly string[];
}

export interface ParseOptions {
  /**
   * Whether flags may follow arguments, as in pflag. Otherwise the first argument ends the flags, as in Go's flag
   * package.
   */
  readonly interspersed?: boolean;
}

/**
 * Parses Go-style flags: `-x`, `--x`, `-x=v`, `-x v`, and booleans with or without `=v`. Short flags also accept
 * `-wjson`, and `--` ends the flags. Names can't be abbreviated. Throws a `usage` error that names the flag.
 */
export function parseFlags(flags: FlagSet, argv: readonly string[], options: ParseOptions = {}): GivenFlags {
  const names = commandLineNames(flags);
  const given = new Map<string, FlagValue>();
  const overridden = new Set<string>();
  const rest: string[] = [];
  let restBeforeDashes: number | undefined;
  let help = false;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? '';
    if (word === '--') {
      restBeforeDashes = rest.length;
      rest.push(...argv.slice(at + 1));
      break;
    }
    if (!word.startsWith('-') || word === '-') {
      if (options.interspersed !== true) {
        rest.push(...argv.slice(at));
        break;
      }
      rest.push(word);
      continue;
    }
    const { name = '', shown, attached } = split(word, names, flags);
    const spec = flags[name];
    if (spec === undefined) {
      if (/^--?(h|help|help-all)$/.test(word)) {
        help = true;
        continue;
      }
      if (options.interspersed === true && !/^--?[a-z][\w.-]*$/i.test(shown)) {
        // Only the first word is shown, because the value may be a private key.
        const start = shown.replace(/\s.*/s, '…');
        throw new ConfetdError(
          'usage',
          `unknown flag: ${start}: if it is a value, write -- before it, after all flags`,
        );
      }
      const match = closestMatch(shown.replace(/^-+/, ''), [
        ...visibleNames(flags),
        ...synonyms(flags).keys(),
        'help',
        'help-all',
      ]);
      const hint = match === undefined ? '' : `: did you mean --${match}?`;
      throw new ConfetdError('usage', `unknown flag: ${shown}${hint}`);
    }
    let text = attached;
    if (text === undefined) {
      if (spec.kind === 'boolean') text = 'true';
      else if (spec.kind === 'string' && spec.bare !== undefined && !spec.oneOf?.includes(argv[at + 1] ?? ''))
        text = spec.bare;
      else {
        at++;
        text = argv[at];
        if (text === undefined) throw new ConfetdError('usage', `flag needs an argument: ${shown}`);
      }
    }
    const value = parseFlagValue(spec, text, `for flag ${shown}`);
    const accumulates = spec.kind === 'list' && spec.lastWins !== true;
    const earlier = given.get(name);
    if (!accumulates && earlier !== undefined && !isSameValue(earlier, value)) overridden.add(name);
    given.set(name, accumulates ? [...asList(earlier), ...asList(value)] : value);
  }
  // Without the values, which may be passwords.
  const warnings = [...overridden].map(
    (name) => `--${name} is given more than once, and only its last value counts: remove the others`,
  );
  return { given, rest, restBeforeDashes, help, warnings };
}

export function isSameValue(a: FlagValue, b: FlagValue): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Whether a command line that asks for help asks for all of it. */
export function asksForAllHelp(argv: readonly string[]): boolean {
  return argv.some((word) => /^--?help-all$/.test(word));
}

/** Converts text to a flag's value. Throws a `usage` error; `where` names the origin of the text (`for flag --x`). */
export function parseFlagValue(spec: FlagSpec, text: string, where: string): FlagValue {
  const invalid = (expected: string): ConfetdError =>
    new ConfetdError('usage', `invalid value ${JSON.stringify(text)} ${where}: expected ${expected}`);
  switch (spec.kind) {
    case 'string': {
      const value = spec.valueSynonyms?.get(text) ?? text;
      if (spec.oneOf !== undefined && !spec.oneOf.includes(value))
        throw invalid(`one of ${spec.oneOf.join(', ')}`);
      return value;
    }
    case 'boolean': {
      const value = parseBool(text);
      if (value === undefined) throw invalid('true or false');
      return value;
    }
    case 'integer': {
      const value = parseInteger(text);
      if (value === undefined) throw invalid('a whole number');
      if (spec.min !== undefined && value < spec.min) throw invalid(`at least ${spec.min}`);
      if (spec.max !== undefined && value > spec.max) throw invalid(`at most ${spec.max}`);
      return value;
    }
    case 'duration': {
      const value = parseDuration(text, spec.bareUnit);
      if (value === undefined) throw invalid('a duration such as 500ms, 10s or 1m30s');
      return value;
    }
    case 'list':
      if (text === '' && spec.mayBeEmpty === true) return [];
      return spec.separator === undefined ? [text] : text.split(spec.separator);
  }
}

/** Parses a decimal integer; returns undefined if the text isn't one. */
export function parseInteger(text: string): number | undefined {
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(value) ? value : undefined;
}

/** Finds the flag for an argument such as `--name`, `-alias` or `-w`. */
export function findFlag(flags: FlagSet, word: string): FlagSpec | undefined {
  return flags[commandLineNames(flags).get(word.replace(/^--?/, '')) ?? ''];
}

/** Maps every name of a flag (its main name, aliases and letter) to the main name. */
export function flagNames(flags: FlagSet): Map<string, string> {
  const names = new Map<string, string>();
  for (const [name, spec] of Object.entries(flags)) {
    for (const known of [name, ...(spec.aliases ?? []), ...(spec.short === undefined ? [] : [spec.short])]) {
      names.set(known, name);
    }
  }
  return names;
}

/** Like {@link flagNames}, with the synonyms. */
function commandLineNames(flags: FlagSet): Map<string, string> {
  return new Map([...synonyms(flags), ...flagNames(flags)]);
}

function synonyms(flags: FlagSet): Map<string, string> {
  return new Map(
    Object.entries(flags).flatMap(([name, spec]) => (spec.synonyms ?? []).map((synonym) => [synonym, name])),
  );
}

/** The names that are suggested for a mistyped one. */
export function visibleNames(flags: FlagSet): string[] {
  const visible = Object.entries(flags).filter(([, { hidden }]) => hidden !== true);
  return visible.flatMap(([name, { aliases = [] }]) => [name, ...aliases.filter(({ length }) => length > 1)]);
}

function split(word: string, names: ReadonlyMap<string, string>, flags: FlagSet) {
  const [, dashes = '', body = '', attached] = /^(--?)([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  const name = names.get(body);
  if (name !== undefined) return { name, shown: dashes + body, attached };
  const letter = body.slice(0, 1);
  // `-wjson` is a letter with its value attached. A long name can't be mistaken for this, because long names were
  // looked up above.
  const short = dashes === '-' && body.length > 1 ? names.get(letter) : undefined;
  // Go's flag package has no attached values, so a one-letter alias takes its value as a separate argument.
  if (short === undefined || flags[short]?.short !== letter)
    return { name: undefined, shown: dashes + body, attached };
  return { name: short, shown: `-${letter}`, attached: word.slice(2) };
}

function asList(value: FlagValue | undefined): readonly string[] {
  return Array.isArray(value) ? value : [];
}
