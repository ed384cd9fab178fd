import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Finding, isFailure } from '../../../src/success/findings.js';

const PAGE = readFileSync(new URL('../../../docs/reference/exit-codes.md', import.meta.url), 'utf8');

test.each<[Finding, string]>([
  ['failed', 'that reads the change has failed'],
  ['skipped', 'a value of the change'],
  ['unchecked', 'is unchecked'],
  ['unconfirmed', 'its service is stopped'],
  ['warned', 'new warning'],
  ['unread', 'No file or hook reads'],
])('the table in the documentation says when %s is a failure', (finding, words) => {
  const row = PAGE.split('\n').find((line) => line.startsWith('|') && line.includes(words));
  const cells = [{}, { check: true }, { strict: true }].map((strictness) =>
    isFailure(finding, strictness) ? '**failure**' : 'warning',
  );
  expect(row?.split(' | ').slice(1).join(' | ')).toBe(`${cells.join(' | ')} |`);
});
