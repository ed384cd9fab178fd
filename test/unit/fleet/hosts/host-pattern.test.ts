import { expect, test } from 'vitest';
import {
  hostMatcher,
  isHostPattern,
  withoutHosts,
  withoutSuffixes,
} from '../../../../src/fleet/hosts/host-pattern.ts';

const HOSTS = ['web-1', 'web-1~2', 'web-3', 'lb-a'];

test.each([
  ['', HOSTS],
  ['web-*', ['web-1', 'web-1~2', 'web-3']],
  ['web-1, lb-?', ['web-1', 'web-1~2', 'lb-a']],
  ['web-*,!web-3', ['web-1', 'web-1~2']],
  ['!web-1', ['web-1~2', 'web-3', 'lb-a']],
  ['web', []],
])('%j selects %j', (pattern, selected) => {
  expect(HOSTS.filter(hostMatcher(pattern))).toEqual(selected);
});

test.each([
  ['', HOSTS],
  ['web-1~2, lb-a', ['web-1', 'web-1~2', 'lb-a']],
  ['web-*,!web-1~2', ['web-1', 'web-3']],
])('without its suffixes, %j selects %j', (pattern, selected) => {
  expect(HOSTS.filter(hostMatcher(withoutSuffixes(pattern)))).toEqual(selected);
});

test('a malformed or very long pattern is invalid', () => {
  expect(['a,![', 'a'.repeat(10_001), 'a,![b]'].map(isHostPattern)).toEqual([false, false, true]);
});

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}${at}`);

test.each<[string, string[], string[], string | undefined]>([
  ['', ['a', 'b[1]'], ['c'], '!a,!b\\[1]'],
  ['a,b,c', ['a', 'b'], ['c'], 'c'],
  ['lb-*,a,!lb-9', ['a', 'lb-1'], ['lb-2'], 'lb-*,!lb-9,!lb-1'],
  // New pods must still be selected.
  ['pod-*,c', ['pod-1'], ['c'], 'pod-*,c,!pod-1'],
  // The name `a` also selects `a~2`.
  ['a,c', ['a'], ['a~2', 'c'], 'a,c,!a'],
  ['', ['a', ...numbered('pod', 10)], ['a~2', 'c'], 'a~2,c,!a'],
  ['a', ['a'], [], undefined],
  ['', numbered('old', 2_000), numbered('new', 2_000), undefined],
])('leaving hosts out of the pattern %j, case %#', (pattern, unwanted, others, expected) => {
  expect(withoutHosts(pattern, unwanted, others)).toBe(expected);
});

test('a pattern that would be expensive to compile is invalid, but a long list of names is not', () => {
  const list = (count: number, suffix: string) =>
    Array.from({ length: count }, (_, at) => `w${at}${suffix}`).join();
  expect(['*?'.repeat(100), `?${'a'.repeat(9_000)}`, list(1_000, '?')].filter(isHostPattern)).toEqual([]);
  expect([list(1_000, ''), list(100, '-*.*')].every(isHostPattern)).toBe(true);
});
