import { expect, test } from 'vitest';
import { hostMatcher, isHostPattern, withoutSuffixes } from '../../../../src/fleet/hosts/host-pattern.js';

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
