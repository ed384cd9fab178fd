import { isRecord } from '../../../lib/text/index.js';

/**
 * Readers for saved JSON. Each also declares the type of what it reads. A missing or invalid value becomes a default, so
 * that one such value does not make the whole file unreadable.
 */
export type Reader<T> = (json: unknown) => T;

export type Json = Readonly<Record<string, unknown>>;

/** What {@link object} reads with these fields. */
export type Fields<Readers> = {
  readonly [Name in keyof Readers]: Readers[Name] extends Reader<infer T> ? T : never;
};

export const number: Reader<number> = (json) =>
  typeof json === 'number' && Number.isFinite(json) ? json : 0;

export const text: Reader<string> = (json) => (typeof json === 'string' ? json : '');

export const flag: Reader<boolean> = (json) => json === true;

/** One of these words; by default the first. */
export function word<const Words extends readonly [string, ...string[]]>(
  ...words: Words
): Reader<Words[number]> {
  return (json) => words.find((one) => one === json) ?? words[0];
}

/** Undefined if it isn't an object. */
export function object<Readers extends Record<string, Reader<unknown>>>(
  readers: Readers,
): Reader<Fields<Readers> | undefined> {
  return (json) => (isRecord(json) ? fieldsOf(readers, json) : undefined);
}

export function fieldsOf<Readers extends Record<string, Reader<unknown>>>(
  readers: Readers,
  json: Json,
): Fields<Readers> {
  const fields = Object.entries(readers).map(([name, read]) => [name, read(json[name])]);
  return Object.fromEntries(fields) as Fields<Readers>;
}

/** What isn't a list is an empty one. */
export function list<T>(item: Reader<T | undefined>): Reader<readonly T[]> {
  return (json) => (Array.isArray(json) ? json.map(item).filter((one) => one !== undefined) : []);
}
