import { Script } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { compareStartupSettings } from '../../../../src/services/drivers/recipe/startup-settings.ts';
import { listenAddresses } from '../../../../src/services/recipe/addresses.ts';
import { findMatches, findMatchesInEach } from '../../../../src/services/recipe/regex-search.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { webSpec } from '../fake-web-server.ts';

const parseAddresses = (after: Buffer, spec: ServiceSpec) =>
  listenAddresses(spec, [{ dest: 'a', before: undefined, after }], 'after').map(({ host, port }) => ({
    host,
    port,
  }));

const change = (before: string, after: string) => [
  { dest: '/etc/web.conf', before: Buffer.from(before), after: Buffer.from(after) },
];

test.each(['\n', '\r\n', '\r', ' \t\n'])("many blank lines don't slow a search down: %j", (line) => {
  const blank = line.repeat(100_000);
  const spec = { ...webSpec, listen: ['^\\s*listen (\\d+)'], restartFor: ['^\\s*user .*'] };
  const file = `${blank}  listen 80${blank}user web`;
  expect(parseAddresses(Buffer.from(file), spec)).toEqual([{ host: undefined, port: 80 }]);
  const states = (after: string) => change(file, after).map((one) => compareStartupSettings(spec, one).state);
  expect(states(`${file}2`)).toEqual(['different']);
  expect(states(`${file}\n`)).toEqual(['same']);
});

test('a pattern that takes too long finds nothing', () => {
  const spec = { ...webSpec, listen: ['^(?:\\d+)+;', '^listen (\\d+)'] };
  const file = Buffer.from(`${'1'.repeat(100)}\nlisten 80`);
  expect(parseAddresses(file, spec)).toEqual([{ host: undefined, port: 80 }]);
});

test("ranges of ports don't fill the memory", () => {
  const file = Buffer.from('listen 1-65535\n'.repeat(20_000));
  expect(parseAddresses(file, { ...webSpec, listen: ['^listen (.*)'] })).toHaveLength(65_536);
});

test('a file that lacks the beginning of a pattern starts no thread for a timeout', () => {
  const run = vi.spyOn(Script.prototype, 'runInContext');
  onTestFinished(() => run.mockRestore());
  const pattern = '^-----BEGIN (CERTIFICATE|[A-Z ]*PRIVATE KEY)-----';
  expect(findMatches(Buffer.from('server {}'), pattern)).toEqual([]);
  expect(run).not.toHaveBeenCalled();
  expect(findMatches(Buffer.from('# ü\n-----BEGIN CERTIFICATE-----'), pattern)).toHaveLength(1);
});

test.each([
  ['^ab?', 'a'],
  ['^ab*', 'a'],
  ['^ab{0,1}', 'a'],
  ['a?', ''],
  ['^a|b', 'b'],
  ['^a(c)|b', 'b'],
  ['^a\\(|b', 'b'],
  ['^a[(]|b', 'b'],
  ['^a[\\](]|b', 'b'],
  ['^a[^]|b]', 'b]'],
  ['^a\\\\|b', 'b'],
  ['^$', ''],
])('%s finds %j, which lacks some of its first characters', (pattern, text) => {
  for (const file of [text, Buffer.from(text)]) expect(findMatches(file, pattern)[0]?.[0]).toBe(text);
});

test('a search that runs out of time affects no other file', () => {
  const found = findMatchesInEach(['aa', `${'a'.repeat(50)}b`, undefined, 'a'], '^(a+)+$');
  expect(found.map((matches) => matches.map(([text]) => text))).toEqual([['aa'], [], [], ['a']]);
});
