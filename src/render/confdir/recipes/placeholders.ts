import { type CommandSpec, withQuotedPaths } from '../../../lib/subprocess/index.ts';
import { shellQuote } from '../../../lib/text/index.ts';

/** The values of a service's settings, by name. */
export type SettingValues = ReadonlyMap<string, string>;

/**
 * Matches `{{{setting}}}` with the space before it, and `{{setting}}`, but not `{{src}}`, `{{dest}}` and
 * `{{previous}}`, which are known only when a file changes.
 */
const PLACEHOLDER = /( ?)\{\{\{\s*\.?(\w+)\s*\}\}\}|\{\{\s*\.?(?!(?:src|dest|previous)\s*\}\})(\w+)\s*\}\}/g;

/** Returns the names of the settings that a string's placeholders refer to. */
export function settingsIn(text: string): readonly string[] {
  return [...text.matchAll(PLACEHOLDER)].map(([, , raw, quoted]) => raw ?? quoted ?? '');
}

/**
 * Inserts `{{setting}}` as one word, quoted for the shell if necessary, and `{{{setting}}}` as it is. `{{src}}` and
 * `{{dest}}` will be one word too.
 */
export function fillCommand(spec: CommandSpec, values: SettingValues): CommandSpec {
  return typeof spec === 'string'
    ? withQuotedPaths(fill(spec, values, shellQuote))
    : spec.map((word) => fillText(word, values));
}

export function fillText(text: string, values: SettingValues): string {
  return fill(text, values, (value) => value);
}

/** In a regular expression, `{{setting}}` matches the value itself, and `{{{setting}}}` is part of the expression. */
export function fillPattern(pattern: string, values: SettingValues): string {
  return fill(pattern, values, (value) => value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
}

/** In a glob, a setting matches its value. */
export function fillGlob(glob: string, values: SettingValues): string {
  return fill(glob, values, (value) => value.replace(/[\\*?[\]]/g, '\\$&'));
}

function fill(text: string, values: SettingValues, quote: (value: string) => string): string {
  return text.replace(PLACEHOLDER, (_all, space: string, raw?: string, quoted?: string) => {
    const value = values.get(raw ?? quoted ?? '') ?? '';
    if (raw === undefined) return quote(value);
    // The space before an empty value is left out.
    return value === '' ? '' : space + value;
  });
}
