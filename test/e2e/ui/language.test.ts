/** The page also bundles modules of the daemon, and the compiler allows them all that Node.js has. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** What Firefox ESR 140 or Safari 26.0 lacks. The minifier keeps these names. */
const MISSING = [
  /\bgetOrInsert/,
  /\busing [\w$]+=/,
  /DisposableStack|SuppressedError/,
  /\bMath\.sumPrecise\b/,
  /\bIterator\.(?:concat|zip)/,
  /\bError\.isError\b/,
  /\bTemporal\./,
];

test('the page uses nothing that the current Firefox ESR or Safari lacks', () => {
  const script = readFileSync(new URL('../../../dist/ui/page.js', import.meta.url), 'utf8');
  expect(MISSING.flatMap((pattern) => pattern.exec(script) ?? [])).toEqual([]);
});
