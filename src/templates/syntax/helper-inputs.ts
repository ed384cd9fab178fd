import type { RenderRun } from '../render-run.ts';
import { isList, isMap, KvPair, traceOf, type Value } from '../values.ts';

/**
 * What one call of a block helper has got. A helper sees real texts, so the values in its result are found by searching.
 * The rest of the result is the helper's own text, which counts as the template's.
 */
export class HelperInputs {
  readonly #run: RenderRun;
  /** The results of the block's parts, as real and as marked text. */
  readonly #bodies: (readonly [text: string, marked: string])[] = [];
  /** The marked texts of the values that need a check, by their real texts. */
  readonly #values = new Map<string, string>();

  constructor(run: RenderRun) {
    this.#run = run;
  }

  addArgument(value: Value, operand?: unknown): void {
    if (traceOf(operand)?.isOwn) return;
    if (typeof value === 'string') this.#addValues(this.#run.marks.of(value, operand));
    else if (isList(value) || isMap(value) || value instanceof KvPair)
      for (const item of Object.values(value)) this.addArgument(item);
  }

  /** Returns the real text. */
  addBody(marked: string): string {
    const text = this.#run.marks.fill(marked);
    this.#bodies.push([text, marked]);
    return text;
  }

  /** Returns the marked text of the helper's result. */
  mark(result: string): string {
    const found: string[] = [];
    const between: string[] = [];
    let from = 0;
    for (const [text, marked] of this.#bodies) {
      this.#run.tick();
      const start = result.indexOf(text, from);
      if (start < 0) this.#addValues(marked);
      else {
        between.push(result.slice(from, start));
        found.push(marked);
        from = start + text.length;
      }
    }
    between.push(result.slice(from));
    const values = [...this.#values.keys()].sort((a, b) => b.length - a.length);
    // The helper may have changed a value that isn't in its result. Its punctuation then shows where it has gone.
    const lost = new Set(
      values.flatMap((value) => (result.includes(value) ? [] : (value.match(/[^\w .-]/g) ?? []))),
    );
    return between.map((text, at) => this.#markValues(text, values, lost) + (found[at] ?? '')).join('');
  }

  #markValues(text: string, values: readonly string[], lost: ReadonlySet<string>): string {
    const { marks } = this.#run;
    this.#run.tick();
    const value = text === '' ? undefined : values.find((one) => text.includes(one));
    if (value !== undefined)
      return text
        .split(value)
        .map((part) => this.#markValues(part, values, lost))
        .join(this.#values.get(value));
    return [...lost].some((char) => text.includes(char)) ? marks.value(text, 'mixed') : marks.own(text);
  }

  #addValues(marked: string): void {
    const { marks } = this.#run;
    for (const part of marks.split(marked))
      if (typeof part !== 'string' && part.text !== '') this.#values.set(part.text, marks.add(part));
  }
}
