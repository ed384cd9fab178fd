/**
 * The rule for the errors of a sensitive file: what confetd or the template's author has written is shown, and what the
 * render has read or computed is left out. Nothing searches a message for secrets, so a transformed one is hidden too.
 */

/** A part of an error message, in full and without values. */
export interface Phrase {
  readonly text: string;
  readonly summary: string;
}

/**
 * Tags a template literal. Each substitution counts as a value, unless it is a phrase itself. Write other characters than
 * ASCII as escapes: the code of the executable is ASCII, and its build may not change a tagged literal.
 */
export function phrase(
  words: TemplateStringsArray,
  ...substitutions: readonly (Phrase | string | number | bigint | undefined)[]
): Phrase {
  const parts = substitutions.map((part) =>
    typeof part === 'object' ? part : { text: String(part), summary: '…' },
  );
  const join = (form: keyof Phrase): string =>
    words.map((word, index) => word + (parts[index]?.[form] ?? '')).join('');
  return { text: join('text'), summary: join('summary') };
}

/** For a text that can't contain a value, such as a type's name or a piece of the template. */
export function plain(text: string | number): Phrase {
  return { text: String(text), summary: String(text) };
}
