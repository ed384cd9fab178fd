import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { printable, printableJson, printableLine } from '../../../../src/lib/text/printable.ts';

const CONTROLS = Array.from('\0\x07\b\r\x1b\x7f\x85\x9b\u061c\u200f\u2028\u202a\u202e\u2066\u2069');

test.each(CONTROLS.map((control) => [control.charCodeAt(0).toString(16), control]))(
  'U+%s is replaced in text, and escaped in JSON',
  (_, control) => {
    expect(printable(`a${control}b`)).toBe('a\ufffdb');
    const json = printableJson(JSON.stringify({ key: `a\\${control}b` }, null, 2));
    expect(json).not.toContain(control);
    expect(JSON.parse(json)).toEqual({ key: `a\\${control}b` });
  },
);

test('other text stays, and so do line feeds and tabs, except within a line', () => {
  const text = 'größe 服务 שלום 👩\u200d💻';
  expect(printable(`${text}\t\n`)).toBe(`${text}\t\n`);
  expect(printableLine(`${text}\t\n`)).toBe(`${text}  \ufffd`);
});

test('only the files that filter messages write to the standard streams', () => {
  const writers = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .filter((path) =>
      /process\.std(out|err)\.write|console\.(log|warn)\(/.test(readFileSync(`src/${path}`, 'utf8')),
    );
  expect(writers.sort(), 'use writeStdout and writeStderr of lib/log/stdio.ts').toEqual([
    // For the colored output of render/status/terminal.ts, which filters its events.
    'cli/status-lines.ts',
    'lib/log/stdio.ts',
    // For runConfetctl, which filters the messages of all commands.
    'main/confetctl.ts',
    // Writes JSON to a pipe that only confetd reads.
    'render/preview/sandbox/helper.ts',
  ]);
});
