import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { substitute, withQuotedPaths } from '../../../../src/lib/subprocess/substitute.ts';

const plain = { src: '/t/.a.conf123', dest: '/etc/a.conf' };

describe('substitute', () => {
  test('replaces the two names in all their spellings, and nothing else', () => {
    expect(substitute('nginx -c {{.src}} {{ .dest }} {{src}} {{dest}}', plain)).toBe(
      'nginx -c /t/.a.conf123 /etc/a.conf /t/.a.conf123 /etc/a.conf',
    );
    const other = 'echo {{.key}} {{srcs}} {{..src}} $src {src} {{"src"}}';
    expect(substitute(other, plain)).toBe(other);
  });

  test('puts values into words as they are', () => {
    expect(substitute(['cp', '{{src}}', 'x={{.dest}}'], { src: "a 'b", dest: '$c' })).toEqual([
      'cp',
      "a 'b",
      'x=$c',
    ]);
  });

  test('does not read a placeholder out of a value', () => {
    expect(substitute(['{{src}}'], { src: '{{dest}}', dest: 'x' })).toEqual(['{{dest}}']);
    expect(substitute('{{src}}', { src: '{{dest}}', dest: 'x' })).toBe('{{dest}}');
  });

  test('inserts paths into a shell command verbatim, as confd does', () => {
    expect(substitute(`cp "{{.src}}" {{.dest}}`, { src: "/a b/it's", dest: '/$HOME/$&' })).toBe(
      `cp "/a b/it's" /$HOME/$&`,
    );
  });

  test('keeps any path one word in the command of a recipe', async () => {
    const value = fc.string({
      unit: fc.constantFrom('a', ' ', "'", '"', '$', '`', '\\', '!', '*', ';', '\n', 'é'),
      maxLength: 8,
    });
    await fc.assert(
      fc.property(value, (src) => {
        const script = withQuotedPaths(`printf '%s|' {{src}} x={{.src}} "$(printf '%s.' {{src}})"`);
        const command = substitute(script, { src, dest: '' });
        const printed = execFileSync('/bin/sh', ['-c', String(command)], { encoding: 'utf8' });
        expect(printed).toBe(`${src}|x=${src}|${src}.|`);
      }),
      { numRuns: 60 },
    );
  });
});
