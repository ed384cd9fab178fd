import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const page = readFileSync('docs/ARCHITECTURE.md', 'utf8');

/** Files and directories of src/ that the text names. */
function pathsIn(text: string): readonly string[] {
  return [...text.matchAll(/`((?:[\w-]+\/)+(?:[\w-]+\.ts)?)`/g)].map(([, path = '']) => path);
}

test('every file and directory that ARCHITECTURE.md names is there', () => {
  const known = readdirSync('src', { recursive: true }).map(String);
  const missing = pathsIn(page).filter(
    (path) => !known.some((file) => file === path || `${file}/`.endsWith(path)) && path !== 'src/',
  );
  expect(missing).toEqual([]);
});
