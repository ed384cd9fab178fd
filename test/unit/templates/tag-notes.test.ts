import { expect, test } from 'vitest';
import type { FileSyntax } from '../../../src/lib/syntax/index.ts';
import { syntaxOfSource, tagNotes } from '../../../src/templates/index.ts';

const UNKNOWN = syntaxOfSource('');
const [LINES, JSON_FILE, NGINX] = (['lines', 'json', 'nginx'] as const).map(
  (name): FileSyntax => ({ name, reason: 'it is set' }),
) as [FileSyntax, FileSyntax, FileSyntax];

test.each([
  ['a = {{escape a}}\n{{#if b}}{{join (escape b) ""}}{{/if}}', UNKNOWN, ['1:5 escape', '2:10 escape']],
  ['go a = {{- getv "/a" | escape -}}', UNKNOWN, ['1:5 escape']],
  ['{{! escape a}}{{!-- {{escape a}} --}}{{getv "(escape x"}}{{a.escape}}{{db.password}}', UNKNOWN, []],
  ['a = {{escape a}} {{password}}', LINES, []],
  ['{"a": "{{{b}}}", "p": "{{db.password}}", "u": "{{db.user}}"}', JSON_FILE, ['1:24 this']],
  ['go {"p": "{{getv "/db/password"}}"}', JSON_FILE, ['1:8 this']],
  ['{"a": "{{escape db.password}}", "b": {{toJson db.password}}, "c": "{{{db.password}}}"}', JSON_FILE, []],
  ['# {{password}}\n{{#if password}}a b;{{/if}}', NGINX, []],
  ['a {{trim db.password}};\nb {{default "token" scheme}};', NGINX, ['1:3 this']],
  ['go a {{getv "/token" | trim}};\nb {{getv "/token" | trim | escape}};', NGINX, ['1:3 this']],
  ['go a {{getv "/mode" "password"}};\nb {{getv "/token" "a b"}};', NGINX, ['2:3 this']],
  ['go {{$p := getv "/token"}}\na {{$p}};{{$p = escape $p}}\nb {{$p}};', NGINX, ['2:3 this']],
  ['go {{$token := getv "/token" | escape}}a {{$token}};', NGINX, []],
])('the notes for %j', (source, syntax, expected) => {
  const notes = tagNotes(
    source.replace(/^go /, ''),
    syntax,
    source.startsWith('go ') ? ['{{', '}}'] : undefined,
  );
  expect(notes.map(({ line, column, message }) => `${line}:${column} ${message.split(' ')[0]}`)).toEqual(
    expected,
  );
});

test('the cure in a .env file drops the quotes, between which escape would fail too', () => {
  const [note] = tagNotes('A="{{password}}"', { name: 'shell', reason: '', isEnvFile: true }, undefined);
  expect(note?.message).toContain('write {{escape …}} as the whole value, without quotes');
});
