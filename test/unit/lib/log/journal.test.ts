import { fstatSync } from 'node:fs';
import { expect, test } from 'vitest';
import { journalFormat } from '../../../../src/lib/log/journal.ts';

const { dev, ino } = fstatSync(2, { bigint: true });

test('each line for the journal begins with its priority', () => {
  const format = journalFormat(2, `${dev}:${ino}`);
  expect(format('a\nb\n', 'error') + format('c\n', 'warn')).toBe('<3>a\n<3>b\n<4>c\n');
});

test('output that was redirected has no priorities', () => {
  expect(journalFormat(2, `${dev}:${ino + 1n}`)('a\n', 'error')).toBe('a\n');
});
