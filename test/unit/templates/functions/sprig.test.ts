import { describe, expect, test } from 'vitest';
import * as go from '../engines/gotemplate/support.ts';
import * as handlebars from '../support.ts';

// The results are compared with Sprig's in test/compat/confd/sprig.test.ts.

describe('values that contain one another many times stay within the limits', () => {
  const ticking = { clock: Array.from({ length: 1100 }, (_, index) => index) };
  const doubled = '{{$x := dict}}{{range 60}}{{$x = dict "a" $x "b" $x}}{{end}}';

  test.each([
    'merge $x $x',
    'uniq (list $x)',
    'has $x (list 1)',
    'without (list $x) 1',
    'sortAlpha (list $x)',
    'toString $x',
    'required $x ""',
  ])('%s', async (call) => {
    expect(await go.renderError(`${doubled}{{len (${call})}}`, { ...ticking, maxBytes: 10_000 })).toMatch(
      /deadline|limit/,
    );
  });

  test('concat', async () => {
    const source = '{{$x := list 1}}{{range 60}}{{$x = concat $x $x}}{{end}}';
    expect(await go.renderError(source, { maxBytes: 10_000 })).toContain('exceeds its limit');
  });
});

test('long values take linear time', async () => {
  const keys = { '/a': `a${' '.repeat(500_000)}b${' '.repeat(500_000)}` };
  const source = '{{len (trim (getv "/a"))}} {{len (uniq (concat (seq 1 50000) (seq 1 50000)))}}';
  expect(await handlebars.render(source, { keys, maxBytes: 2e6 })).toBe('500002 50000');
});

test('int refuses numbers that the language cannot represent', async () => {
  expect(await handlebars.renderError('{{int "9007199254740993"}}')).toContain('out of range');
  expect(await go.renderError('{{int 1e19}}')).toContain('out of range');
  expect(await go.renderError('{{int (parseFloat "NaN")}}')).toContain('was expected');
});

test('a list that append has built can be joined', async () => {
  const source = '{{$l := list}}{{range 2}}{{$l = append $l .}}{{end}}{{join (append $l "a") ","}}';
  expect(await go.render(source)).toBe('0,1,a');
  expect(await go.renderError('{{join (list (list)) ","}}')).toContain('element 0 is a list');
});
