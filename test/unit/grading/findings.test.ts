import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Finding, fails } from '../../../src/grading/index.ts';

const PAGE = readFileSync(new URL('../../../docs/reference/waits.md', import.meta.url), 'utf8');
const [, OUTCOMES = ''] = PAGE.split('\n## What counts as success\n');

test.each<[Finding, string]>([
  ['failed', 'that reads the change has failed'],
  ['skipped', 'a value of the change'],
  ['unchecked', 'is unchecked'],
  ['unconfirmed', 'its service is stopped'],
  ['warned', 'new warning'],
  ['unread', 'No file or hook reads'],
])('the table in the documentation says when %s is a failure', (finding, words) => {
  const row = OUTCOMES.split('\n').find((line) => line.startsWith('|') && line.includes(words));
  const cells = [{}, { check: true }, { strict: true }].map((strictness) =>
    fails(finding, 'change', strictness) ? '**failure**' : 'warning',
  );
  expect(row?.split(' | ').slice(1).join(' | ')).toBe(`${cells.join(' | ')} |`);
});
