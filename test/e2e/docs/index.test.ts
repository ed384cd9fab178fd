import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test('docs/README.md links to every page', () => {
  const index = readFileSync('docs/README.md', 'utf8');
  const linked = [...index.matchAll(/\]\(([^)#]+)/g)].map(([, path]) => path);
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter(
    (path) => path.endsWith('.md') && path !== 'README.md',
  );
  expect(pages).toContain('tutorial/three-hosts.md');
  expect(pages.filter((page) => !linked.includes(page))).toEqual([]);
});
