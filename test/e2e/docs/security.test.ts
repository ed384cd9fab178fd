import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const page = readFileSync('docs/SECURITY.md', 'utf8');
const section = /^## Promises$([\s\S]*?)^## /m.exec(page)?.[1] ?? '';
const promises = [...section.matchAll(/^\| (?!promise \|)(.+) \| (.+) \|$/gm)].map(
  ([, promise = '', tests = '']) => ({ promise, tests }),
);

/** The lines of a test file that can have a title: they begin a test, follow its table of cases, or are one string. */
function titleLines(path: string): readonly string[] {
  const lines = readFileSync(join('docs', path), 'utf8').split('\n');
  return lines.filter((line) => /^\s*((test|it|describe)[.(]|\]\)\(|'.*',$)/.test(line));
}

test('docs/SECURITY.md has a table of promises', () => {
  expect(promises.length).toBeGreaterThan(20);
});

test.each(promises)('has a test: $promise', ({ tests }) => {
  const links = [...tests.matchAll(/\[([^\]]+)\]\(([^)]+\.test\.ts)\)/g)];
  expect(links).not.toEqual([]);
  const missing = links.filter(
    ([, title = '', path = '']) => !titleLines(path).some((line) => line.includes(title)),
  );
  expect(missing.map(([link]) => link)).toEqual([]);
});
