import { MissingLookups } from '../../../../../src/templates/lookups.ts';
import type { TemplateEngine } from '../../../../../src/templates/template-engine.ts';
import type { RenderContext, Template } from '../../../../../src/templates/types.ts';
import type { MemoryFiles } from './memory-files.ts';

/**
 * A toy language: each word `$KEY` is the key's value (an error if there is none), `*GLOB` the values of a glob, `@rev`
 * the revision, `@now` the time, `!HOST` the addresses of a host, `#NAME` a variable `CONFETD_NAME`. `~NAME` is
 * the value of `NAME` under the item of a `for_each`, `?KEY` a value with a default, `%DIRECTORY` the names in a
 * directory, and `@endless` runs into the timeout. `^KEY` is a value too, but takes as many milliseconds as that says.
 */
export class WordEngine implements TemplateEngine {
  readonly extension = '.hbs';
  readonly #files: MemoryFiles;
  compiled = 0;
  /** How many words `^KEY` have taken more than a millisecond. */
  slowRuns = 0;
  /** Lets time pass during a render. */
  spend: (ms: number) => void = () => {};

  constructor(files: MemoryFiles) {
    this.#files = files;
  }

  compile(path: string): Promise<Template> {
    const source = this.#files.text(path);
    this.compiled++;
    if (source === undefined) return Promise.reject(new Error(`Missing template: ${path}`));
    if (source.includes('BROKEN')) return Promise.reject(new Error(`${path}:1:1: broken`));
    return Promise.resolve({
      files: [path],
      render: (context: RenderContext) => ({
        text: source
          .split(' ')
          .map((word) => this.#word(word, context, path))
          .join(' '),
        warnings: [],
      }),
    });
  }

  #word(word: string, context: RenderContext, path: string): string {
    if (word === '@endless') this.#timeOut(context, path);
    if (!word.startsWith('^')) return wordOf(word, context, path);
    const value = wordOf(`$${word.slice(1)}`, context, path);
    if (Number(value) > 1) this.slowRuns++;
    if (context.monotonicMs() + Number(value) > context.deadlineMs) this.#timeOut(context, path);
    this.spend(Number(value));
    return value;
  }

  #timeOut({ deadlineMs, monotonicMs }: RenderContext, path: string): never {
    this.spend(deadlineMs + 1 - monotonicMs());
    throw new Error(`${path}:1:1: the render exceeded its deadline`);
  }
}

function wordOf(
  word: string,
  { keys, nowMs, onTimeRead, lookupCache, onLookup, env }: RenderContext,
  path: string,
): string {
  const rest = word.slice(1);
  if (word === '@rev') return String(keys.revision);
  if (word.startsWith('?')) return keys.get(rest)?.value ?? 'default';
  if (word.startsWith('%')) return keys.ls(rest).join(',');
  if (word.startsWith('#')) return env[`CONFETD_${rest}`] ?? '';
  if (word === '@now') {
    onTimeRead?.('datetime');
    return String(nowMs);
  }
  if (word.startsWith('*'))
    return keys
      .glob(rest)
      .map(({ value }) => value)
      .join(',');
  if (word.startsWith('!')) {
    const lookup = { type: 'address', host: rest } as const;
    onLookup?.(lookup);
    const answer = lookupCache?.get(lookup);
    if (answer === undefined) throw new MissingLookups([lookup]);
    return 'value' in answer ? JSON.stringify(answer.value) : answer.failure.text;
  }
  if (!word.startsWith('$') && !word.startsWith('~')) return word;
  const pair = keys.get(word.startsWith('~') ? `${env.CONFETD_ITEM}/${rest}` : rest);
  if (pair !== undefined) return pair.value;
  keys.onMissing?.();
  throw new Error(`${path}:1:1: key does not exist: ${rest}`);
}
