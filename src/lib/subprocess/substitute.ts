import { shellQuote } from '../text/shell-quote.ts';
import type { CommandSpec } from './types.ts';

/** Matches `{{.src}}` and `{{.dest}}`, with or without Go's dot, and the form that {@link withQuotedPaths} gives them. */
const PLACEHOLDER = /\{\{\s*\.?(src|dest)(\|quoted)?\s*\}\}/g;

/** Matches `{{previous}}`, which only the `compare_cmd` of a recipe has. */
const PREVIOUS = /\{\{\s*\.?previous\s*\}\}/g;

/** Values for `{{.src}}` and `{{.dest}}` (or `{{src}}` and `{{dest}}`) in a command. */
export interface Placeholders {
  readonly src: string;
  readonly dest: string;
}

/**
 * Replaces only these two placeholders. As in confd, the paths are inserted verbatim, so no part of them that comes from
 * a key or from another account may contain shell syntax.
 */
export function substitute(spec: CommandSpec, paths: Placeholders): CommandSpec {
  const fill = (text: string): string =>
    text.replace(PLACEHOLDER, (_all, name: keyof Placeholders, quoted?: string) =>
      quoted === undefined ? paths[name] : shellQuote(paths[name]),
    );
  return typeof spec === 'string' ? fill(spec) : spec.map(fill);
}

/** Like {@link substitute}, for a file that is in place: both placeholders stand for its destination. */
export function substituteDest(spec: CommandSpec, dest: string): CommandSpec {
  return substitute(spec, { src: dest, dest });
}

/** Inserts a path for `{{previous}}`, as one word. */
export function substitutePrevious(spec: CommandSpec, path: string): CommandSpec {
  return typeof spec === 'string'
    ? spec.replace(PREVIOUS, () => shellQuote(path))
    : spec.map((word) => word.replace(PREVIOUS, () => path));
}

export function hasPreviousPlaceholder(spec: CommandSpec): boolean {
  return commandText(spec).search(PREVIOUS) >= 0;
}

/** Makes {@link substitute} insert each path into a shell command as one word. The placeholders must be outside of quotes. */
export function withQuotedPaths(spec: CommandSpec): CommandSpec {
  return typeof spec === 'string' ? spec.replace(PLACEHOLDER, '{{$1|quoted}}') : spec;
}

/** Whether {@link substitute} inserts `src` into a command. */
export function hasSrcPlaceholder(spec: CommandSpec): boolean {
  return [...commandText(spec).matchAll(PLACEHOLDER)].some(([, name]) => name === 'src');
}

/** Whether a command names the file that it is run for, by the placeholder `src` or by its variable. */
export function namesSrc(spec: CommandSpec): boolean {
  return hasSrcPlaceholder(spec) || commandText(spec).includes('CONFETD_SRC');
}

/** Whether a command depends on the file that was changed. */
export function hasPlaceholder(spec: CommandSpec): boolean {
  return [spec].flat().some((word) => word.search(PLACEHOLDER) >= 0);
}

/** The first template action in a command that {@link substitute} leaves as it is. */
export function unsupportedAction(command: string): string | undefined {
  return /\{\{(?:.*?\}\}|.*)/s.exec(command.replace(PLACEHOLDER, ''))?.[0];
}

/** Formats a command for messages. */
export function commandText(spec: CommandSpec): string {
  return typeof spec === 'string' ? spec : spec.join(' ');
}

/** A short name of a command for messages. For a script, this is its leading comment or else its first line. */
export function commandTitle(spec: CommandSpec): string {
  const [first = '', ...more] = commandText(spec).trim().split('\n');
  if (more.length === 0) return first;
  return first.startsWith('#') ? first.replace(/^#\s*/, '') : `${first} …`;
}
