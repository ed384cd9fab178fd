import { describe, expect, test } from 'vitest';
import {
  causesOf,
  type FoundWarning,
  MAX_NEW_WARNINGS,
  mayHaveCaused,
  newWarnings,
  remainingWarnings,
  type ShownWarning,
} from '../../../../src/render/model/service-warnings.ts';

const warning = (id: string, more: Partial<FoundWarning> = {}): FoundWarning => ({
  id,
  count: 1,
  text: id,
  path: undefined,
  quoted: [],
  isOwn: false,
  ...more,
});
const a = { dest: '/a', content: Buffer.from('x') };
const b = { dest: '/b', content: Buffer.from('y') };

describe('newWarnings', () => {
  test('returns the warnings that the previous output had less often, whichever file they name', () => {
    const previous = new Map(Object.entries({ old: 1, repeated: 1, rarer: 2 }));
    const fresh = [warning('repeated', { count: 2 }), warning('new', { path: '/other' })];
    const found = [warning('old', { path: '/a' }), warning('rarer'), ...fresh];
    expect(newWarnings(found, previous, [a])).toEqual(fresh);
  });

  test('without a previous output, returns only the warnings that name a changed file, and those of confetd', () => {
    const fresh = [warning('named', { path: '/enabled/a' }), warning('own', { isOwn: true })];
    expect(
      newWarnings([warning('other', { path: '/other' }), warning('any'), ...fresh], undefined, [a]),
    ).toEqual(fresh);
  });

  test('returns none if no file has changed', () => {
    expect(newWarnings([warning('w')], undefined, [])).toEqual([]);
    expect(newWarnings([warning('w')], new Map(), [])).toEqual([]);
  });

  test('returns a bounded number', () => {
    const found = Array.from({ length: 100 }, (_, index) => warning(`w${index}`));
    expect(newWarnings(found, new Map(), [a])).toHaveLength(MAX_NEW_WARNINGS);
  });
});

test('the causes of a warning are the files that it names or quotes, or else all changed ones', () => {
  expect(causesOf(warning('named', { path: '/a' }), [a, b])).toEqual([a]);
  expect(causesOf(warning('quoted', { quoted: ['y'] }), [a, b])).toEqual([b]);
  expect(causesOf(warning('any'), [a, b])).toEqual([a, b]);
});

const shown = (keys: Record<string, string>): ShownWarning => ({
  ...{ id: 'w', count: 1, text: 'w', source: 'check', service: 'web', revision: 1, sha256: 'content' },
  keys: Object.entries(keys).map(([name, sha256]) => ({ name, sha256 })),
});

test('a warning remains while the content, or one of its keys, is as it was', () => {
  const warnings = [shown({}), shown({ '/a': 'old' }), shown({ '/a': 'old', '/b': 'same' })];
  expect(remainingWarnings(warnings, 'content', () => 'same', [])).toEqual(warnings);
  expect(remainingWarnings(warnings, 'other', () => 'same', [])).toEqual([shown({ '/b': 'same' })]);
});

test.each([
  [{ '/a': 'value' }, true, true],
  [{ '/other': 'value' }, false, false],
  [{}, true, true],
  [{ '/deleted': '' }, false, true],
  [{ '/deleted': '' }, true, false],
])('a warning of %j concerns a change of /a (written: %s): %s', (keys, hasWritten, expected) => {
  expect(mayHaveCaused(shown(keys), new Set(['/a']), hasWritten)).toBe(expected);
});
