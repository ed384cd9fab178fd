import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { renderTemplate } from './render-template.ts';

/**
 * Each line has a template and its output with Sprig 3.3.0 and Go 1.26.8, or null if it failed. `splitHostPort` and
 * `joinHostPort` were those of Go's package net.
 */
const recorded = readFileSync('test/support/fixtures/gotemplate/sprig-3.3.0.jsonl', 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as { readonly tmpl: string; readonly out: string | null });

/** confetd's output, or null for an error, where it differs on purpose. docs/reference/functions.md names the differences. */
const DIFFERENCES = new Map([
  ['{{int ""}}', null],
  ['{{int "ten"}}', null],
  ['{{int "1.5"}}', null],
  ['{{int "010"}}', null],
  ['{{int nil}}', null],
  ['{{max 1 "ten"}}', null],
  ['{{has 80 (fromJson "[80]")}}', 'true'],
  ['{{dig "a" "b" 1 (dict "a" nil)}}', '1'],
  ['{{dig "a" 1 (dict "a" nil)}}', '1'],
  ['{{merge (dict "weight" 0 "up" false) (dict "weight" 1 "up" true)}}', 'map[up:false weight:0]'],
  ['{{$m := dict}}{{$_ := merge $m (dict "a" 1)}}{{$m}}', 'map[]'],
]);

test.each(recorded.map(({ tmpl, out }) => [tmpl, out] as const))('%s', async (tmpl, sprig) => {
  const out = DIFFERENCES.has(tmpl) ? DIFFERENCES.get(tmpl) : sprig;
  expect(out !== sprig).toBe(DIFFERENCES.has(tmpl));
  const actual = await renderTemplate(tmpl, { syntax: 'lines' }, 'g.tmpl');
  expect(actual).toEqual({ out, err: out === null ? expect.stringContaining('executing "g.tmpl"') : null });
});
