import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { tokenize } from '../../../../../../src/lib/syntax/index.ts';
import { parseCommandLine } from '../../../../../../src/services/drivers/haproxy/configuration/command-line.ts';
import { parseDocument } from '../../../../../../src/services/drivers/haproxy/configuration/document.ts';
import { findListeners } from '../../../../../../src/services/drivers/haproxy/configuration/listeners.ts';
import { source } from '../sources.ts';

// test/compat/haproxy/listeners.random.test.ts compares the results with a real HAProxy.
const VARIABLES: Readonly<Record<string, string>> = { A: '1', LIST: 'x y' };

test.each([
  ['  a\tb  c\r', ['a', 'b', 'c']],
  ['a#b "c', ['a']],
  [String.raw`a\#b a\ b \x41\t \q \\`, ['a#b', 'a b', 'A\t', '\\q', '\\']],
  [String.raw`"a # b"'c\ "'d "" "\$A" $A '$A'`, ['a # bc\\ "d', '', '$A', '$A', '$A']],
  [`"$A:\${A}0" "\${A-2}" "<\${LIST[*]}>" "$LIST"`, ['1:10', '1', '<x', 'y>', 'x y']],
])('the words of %j', (text, words) => {
  expect(tokenize(text, (name) => VARIABLES[name])).toMatchObject({
    words,
    isWellFormed: true,
    hasVariables: false,
  });
});

test("a variable that isn't known stays as it is", () => {
  expect(tokenize(`bind ":\${PORT-80}" # c`)).toMatchObject({
    words: ['bind', `:\${PORT-80}`],
    hasVariables: true,
    comment: '# c',
  });
});

test.each(['a "b', "a 'b", 'a \\xZ', 'a "$"', 'a "${B"', 'a\rb', 'a # \0'])(
  "%j isn't well-formed",
  (text) => {
    expect(tokenize(text).isWellFormed).toBe(false);
  },
);

test('a file is parsed alike with and without a previous version', async () => {
  const line = fc.constantFrom(
    'backend a',
    'backend b',
    '"backend" a',
    'global',
    ' server s :1',
    ' x',
    '',
    '# c',
  );
  const text = fc
    .tuple(fc.array(line), fc.constantFrom('', '\n'))
    .map(([lines, end]) => lines.join('\n') + end);
  await fc.assert(
    fc.property(text, text, (before, after) => {
      expect(source(after, 'f', source(before).document)).toEqual(source(after));
    }),
    { numRuns: 2_000 },
  );
});

test('only what has changed is parsed again, and a large file is parsed in slices', () => {
  const backend = (name: number): string =>
    `backend b${name}\n${Array.from({ length: 10 }, (_, at) => ` server s${at} 10.0.0.${at}:80\n`).join('')}`;
  const text = Array.from({ length: 500 }, (_, name) => backend(name)).join('');
  expect([...parseDocument(Buffer.from(text))].length).toBeGreaterThanOrEqual(10);
  const before = source(text).document;
  const edited = text
    .replace('backend b7\n', ' # one\nbackend b7\n')
    .replace('backend b400\n', ' # two\nbackend b400\n');
  const { sections } = source(edited, 'f', before).document;
  const oldLines = new Set(before.sections.flatMap(({ lines }) => lines));
  expect(sections.filter((section) => !before.sections.includes(section))).toHaveLength(2);
  expect(sections.flatMap(({ lines }) => lines).filter((line) => !oldLines.has(line))).toHaveLength(2);
});

test.each([
  ['frontend f\n bind :80,127.0.0.1:81-82 # :83', 'tcp *:80, tcp 127.0.0.1:81, tcp 127.0.0.1:82'],
  ['frontend f\n bind quic4@:443,ipv6@:80,[0::1]:81,:::82', 'udp *:443, tcp :::80, tcp ::1:81, tcp :::82'],
  ['log-forward l\n dgram-bind :514\n bind :514', 'udp *:514, tcp *:514'],
  ['global\n stats socket ipv4@:9 level admin\n stats socket /a', 'tcp *:9'],
  ['frontend f\n bind ":8$A"\n bind ":$B"\n bind fd@3,abns@a:1,:99999', 'tcp *:81'],
  [
    'global\n setenv A 2\n presetenv LIST z\n presetenv B 3\nlisten l\n bind ":$A$B" name "$LIST"',
    'tcp *:23',
  ],
  ['global\n.if x\n setenv A 2\n.endif\nlisten l\n bind ":$A"', ''],
  ['frontend f\n.if x\n bind :1\n.else\n bind :2\n.endif\n bind :3', 'tcp *:3'],
  ['frontend f\n bind :1\n disabled\nfrontend g\n bind :2 interface eth1\n bind :3 namespace n', ''],
  ['defaults\n disabled\nfrontend f\n bind :1\nfrontend g\n bind :2\n enabled', 'tcp *:2'],
  ['global\n no-quic\nfrontend f\n bind quic4@:443\npeers p\n bind :1', ''],
])('the listeners of %j', (text, expected) => {
  const { network } = findListeners([source(text)], (name) => VARIABLES[name]);
  expect(network.map(({ protocol, host = '*', port }) => `${protocol} ${host}:${port}`).join(', ')).toBe(
    expected,
  );
});

test('the options of a command line', () => {
  expect(
    parseCommandLine('haproxy -sf 7 -Ws -f /a b.cfg -f d -p /p -S unix@m.sock,mode,600 -dW -- x y'),
  ).toEqual({
    files: ['/a b.cfg', 'd', 'x', 'y'],
    pidFile: '/p',
    hasMaster: true,
    masterSocket: 'm.sock',
    rejectsWarnings: true,
  });
});
