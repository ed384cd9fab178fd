import { expect, test } from 'vitest';
import { findLikelyCauses } from '../../../../../src/render/reconcile/rules/likely-causes.ts';

const files = Object.entries({
  '/d/main': 'include *;',
  '/d/a': 'certificate shop.pem; key /live/a/key.pem; location /api',
  '/d/ab': 'certificate www.shop.pem; key /live/ab/key.pem;',
}).map(([dest, text]) => ({ dest, desired: { content: Buffer.from(text) } }));

test.each([
  ['nginx: [warn] deprecated in /d/a:1\nnginx: [emerg] duplicate location "/api" in /d/ab:2', ['/d/ab']],
  ['nginx: [emerg] cannot load certificate "/d/shop.pem"', ['/d/a']],
  ['nginx: [emerg] cannot load certificate key "/live/ab/key.pem"', ['/d/ab']],
  ['nginx: [emerg] unknown directive "x" in /container/ab:1', ['/d/ab']],
  ['nginx: [emerg] no memory\nnginx: configuration file /d/main test failed', []],
  ["[ALERT]    (7) : config : parsing [/d/ab:3] : unknown keyword 'x'", ['/d/ab']],
])('%j points to %j', (output, expected) => {
  expect(findLikelyCauses(output, files)).toEqual(expected);
});
