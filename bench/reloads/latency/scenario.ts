import type { Writes } from '../../messages.ts';
import type { ServiceKind } from '../services.ts';
import type { Upstreams } from '../upstreams.ts';
import type { Client, Ports } from './client.ts';

/** Writes the parts of a file that depend on keys: either as a template, or with the values of the keys. */
export interface KeySyntax {
  value(key: string): string;
  /** Repeats a text for each key in a directory, with the last part of the key and its value. */
  each(directory: string, text: (name: string, value: string) => string): string;
}

export interface ScenarioFile {
  /** Relative to the directory of the service. */
  readonly name: string;
  /** The prefixes that its template reads. Without any, the file isn't rendered. */
  readonly keys: readonly string[];
  text(syntax: KeySyntax, ports: Ports): string;
}

export interface Change {
  readonly writes: Writes;
  /** Resolves with the `performance.now()` at which a client first got the change. */
  served(client: Client): Promise<number>;
}

/** A change that the service can't run with. */
export interface BadChange {
  readonly name: string;
  /** The file that it would break. */
  readonly file: string;
  /** A key and its new value. Afterwards, the key gets back its initial value. */
  readonly key: string;
  readonly value: () => Promise<string> | string;
}

/** A kind of change, which is a row of the table. */
export interface LatencyRow {
  readonly name: string;
  /** The number of rounds, as a multiple of `BENCH_ROUNDS`; by default 1. */
  readonly roundsFactor?: number;
  /** The changes of a round, which don't wait for each other; by default one. */
  readonly series?: { readonly changes: number; readonly everyMs: number };
  /** Whether each answer is either old or new, so that the last old one is measured too. Not with a `series`. */
  readonly showsOldAnswers?: boolean;
  readonly bad: BadChange;
  /** `step` counts the changes of this row and this program, from 0. */
  change(step: number, upstreams: Upstreams, program: 'confetd' | 'confd'): Promise<Change> | Change;
}

/** A service with its files and keys, and the changes that are measured with it. */
export interface Scenario {
  readonly kind: ServiceKind;
  readonly files: readonly ScenarioFile[];
  /** A host name for which the service answers requests. */
  readonly host: string;
  readonly rows: readonly LatencyRow[];
  initialKeys(upstreams: Upstreams): Promise<ReadonlyMap<string, string>>;
}

/** The number of web servers behind the service. */
export const UPSTREAMS = 12;

export const AS_TEMPLATE: KeySyntax = {
  value: (key) => `{{getv "${key}"}}`,
  each: (directory, text) => `{{range gets "${directory}/*"}}${text('{{base .Key}}', '{{.Value}}')}{{end}}`,
};

/** Gives the text that the template of {@link AS_TEMPLATE} renders from these keys. */
export function withValues(keys: ReadonlyMap<string, string>): KeySyntax {
  const sorted = [...keys].sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    value: (key) => keys.get(key) ?? '',
    each: (directory, text) =>
      sorted
        .filter(([key]) => key.startsWith(`${directory}/`))
        .map(([key, value]) => text(key.slice(directory.length + 1), value))
        .join(''),
  };
}

/** 0, 1, … `count` - 1. */
export function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at);
}

/** All names have the same length, because `keys` takes prefixes: one name must not begin with another. */
export function siteName(number: number): string {
  return `site-${String(number).padStart(5, '0')}.example.com`;
}
