import { expect } from 'vitest';

const MAX_COLUMNS = 100;
const MAX_LINES = 40;

export function expectWrapped(text: string): void {
  expect(text.split('\n').filter((line) => line.length > MAX_COLUMNS)).toEqual([]);
  // A line of prose that ends early in the middle of a sentence was broken by hand, and then wrapped again.
  const broken = [...text.matchAll(/^(\S.*[^.:\n])\n(?=(\S+))/gm)].filter(
    ([, line, word]) => `${line} ${word}`.length <= MAX_COLUMNS,
  );
  expect(broken.map(([, line]) => line)).toEqual([]);
}

export function expectOneScreen(text: string): void {
  expectWrapped(text);
  expect(text.trimEnd().split('\n').length, text).toBeLessThanOrEqual(MAX_LINES);
}

/** The flags that a text names, apart from those that every program has. */
export function flagsIn(text: string): readonly string[] {
  const flags = text.match(/(?<![\w-])--?[a-z][\w-]*/g) ?? [];
  return flags.filter((flag) => !/^--(help|help-all|version)$/.test(flag));
}

/** The left column of the rows under a heading. */
export function termsUnder(heading: string, text: string): readonly string[] {
  const section = text.split('\n\n').find((part) => part.startsWith(`${heading}:\n`)) ?? '';
  const terms = [...section.matchAll(/^ {2}(\S.*?)(?: {2}|$)/gm)].map(([, term = '']) => term);
  expect(terms, heading).not.toEqual([]);
  return terms;
}
