import { expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { memberConfig } from '../../../src/config/member-config.ts';

const HOUR = 3_600_000;

function policy(words: string, env: Record<string, string> = {}) {
  const config = readConfig(words.split(' ').filter(Boolean), env);
  if (config === undefined) throw new Error('help was not asked for');
  return memberConfig(config).autoCompaction;
}

test('by default a week is kept, or less if it takes a quarter of the quota', () => {
  const week = { mode: 'periodic', retentionMs: 7 * 24 * HOUR };
  expect(policy('')).toEqual({ ...week, maxBytes: 2 ** 29 });
  expect(policy('--quota-backend-bytes 1000')).toEqual({ ...week, maxBytes: 250 });
  expect(policy('--auto-compaction-mode revision')).toEqual({ ...week, maxBytes: 2 ** 29 });
});

test.each([
  ['--auto-compaction-retention 1', { mode: 'periodic', retentionMs: HOUR }],
  ['--auto-compaction-retention 1h30m', { mode: 'periodic', retentionMs: 1.5 * HOUR }],
  [
    '--auto-compaction-retention=5m --auto-compaction-mode=periodic',
    { mode: 'periodic', retentionMs: HOUR / 12 },
  ],
  ['--auto-compaction-retention=1000 --auto-compaction-mode=revision', { mode: 'revision', revisions: 1000 }],
  ['--auto-compaction-retention=0', { mode: 'off' }],
  ['--auto-compaction-retention=0s', { mode: 'off' }],
  ['--auto-compaction-retention=0 --auto-compaction-mode=revision', { mode: 'off' }],
])("etcd's formats: %s", (words, expected) => expect(policy(words)).toEqual(expected));

test("etcd's variables", () => {
  const env = { ETCD_AUTO_COMPACTION_RETENTION: '20', ETCD_AUTO_COMPACTION_MODE: 'revision' };
  expect(policy('', env)).toEqual({ mode: 'revision', revisions: 20 });
  expect(policy('', { ETCD_AUTO_COMPACTION_RETENTION: '0' })).toEqual({ mode: 'off' });
});

test.each([
  ['--auto-compaction-retention=-1', /"-1" for --auto-compaction-retention: expected hours, or a duration/],
  ['--auto-compaction-retention=-1h', /expected hours, or a duration/],
  ['--auto-compaction-retention=1x', /expected hours, or a duration/],
  ['--auto-compaction-mode=revision --auto-compaction-retention=1h', /expected a number of revisions/],
  ['--auto-compaction-mode=revision --auto-compaction-retention=-5', /expected a number of revisions/],
  ['--auto-compaction-mode=often', /expected one of periodic, revision/],
])('rejected: %s', (words, message) => expect(() => policy(words)).toThrow(message));
