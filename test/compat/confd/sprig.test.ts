import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { renderTemplate } from './render-template.js';

/**
 * Each line has a template and its output with Sprig 3.3.0 and Go 1.26.8, or null if it failed. `splitHostPort` and
 * `joinHostPort` were those of Go's package net.
 */
const recorded = readFileSync('test/support/fixtures/gotemplate/sprig-3.3.0.jsonl', 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as { readonly tmpl: string; readonly out: string | null });

test.each(recorded.map(({ tmpl, out }) => [tmpl, out] as const))('%s', async (tmpl, out) => {
  const actual = await renderTemplate(tmpl, {}, 'g.tmpl');
  expect(actual).toEqual({ out, err: out === null ? expect.stringContaining('executing "g.tmpl"') : null });
});
