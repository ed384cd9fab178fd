import { expect, test } from 'vitest';
import { aboutDestination, diagnostics } from '../../../../../src/render/reconcile/commands/diagnostics.ts';

const path = '/etc/app/.app.conf.0000beef12345678';
const dest = '/etc/app/app.conf';
const content = Buffer.from('one\n  two wrong;\nthree\n');
const examined = { path, dest, content };

test.each([
  [
    'nginx',
    `nginx: [emerg] invalid parameter "wrong" in ${path}:2\nnginx: configuration file ${path} test failed\n`,
    'invalid parameter "wrong"',
  ],
  [
    'nginx, as in its log,',
    `2026/12/17 07:23:51 [emerg] 4206#4206: unknown directive "two" in ${path}:2\n`,
    'unknown directive "two"',
  ],
  [
    'nginx, with a value that contains a line break,',
    `nginx: [warn] conflicting server name\nnginx: [emerg] invalid port in upstream "a:80\n2" in ${path}:2\n`,
    'invalid port in upstream "a:80\\n2"',
  ],
  [
    'haproxy, with a message that begins with a quote,',
    `[ALERT]    (71) : config : [${path}:2] : 'server web/c' : invalid port '80003'\n`,
    "'server web/c' : invalid port '80003'",
  ],
  [
    'haproxy',
    `[NOTICE]   (71) : haproxy version is 2.6.12\n[ALERT]    (71) : config : parsing [${path}:2] : unknown keyword 'two' in 'global' section\n[ALERT]    (71) : config : Fatal errors found in configuration.\n`,
    "unknown keyword 'two' in 'global' section",
  ],
  [
    'haproxy, in the middle of a sentence,',
    `[ALERT]    (71) : config : Proxy 'f': no SSL certificate specified for bind ':8443' at [${path}:2] (use 'crt').\n`,
    "Proxy 'f': no SSL certificate specified for bind ':8443' (use 'crt').",
  ],
  ['a compiler', `${path}:2:3: unexpected word\n`, 'unexpected word'],
  ['sshd', `${path} line 2: Bad configuration option: two\n`, 'Bad configuration option: two'],
  [
    'Apache',
    `AH00526: Syntax error on line 2 of ${path}:\nInvalid command 'two'\n`,
    "Syntax error Invalid command 'two'",
  ],
])('the line that %s complains about, under the name of the destination', (_, output, message) => {
  expect(diagnostics(output, examined)).toBe(`app.conf:2: ${message}\n  2 | two wrong;`);
});

test.each([
  [
    'Mosquitto',
    `17: Error: max_qos must be between 0 and 2 inclusive.\n17: Error found at ${path}:2.\n`,
    '17: Error: max_qos must be between 0 and 2 inclusive.\napp.conf:2: Error found\n  2 | two wrong;',
  ],
  [
    'Squid',
    `ERROR: '.a.b' is a subdomain of '.b'\nFATAL: Bungled ${path} line 2: two\n\nTerminated abnormally.\n`,
    "ERROR: '.a.b' is a subdomain of '.b'\napp.conf:2: Bungled two\n  2 | two wrong;\nTerminated abnormally.",
  ],
  [
    'a program that gives it before the position',
    `unknown word in ${path}:2, giving up\n`,
    'app.conf:2: unknown word giving up\n  2 | two wrong;',
  ],
  [
    'a program that gives it after a warning',
    `${path}:1: deprecated\n${path} has no listener\n`,
    `app.conf:1: deprecated\n  1 | one\n${dest} has no listener`,
  ],
])('the reason is kept for %s', (_, output, expected) => {
  expect(diagnostics(output, examined)).toBe(expected);
});

test('of a long output, the position and the last lines are kept', () => {
  const shown = diagnostics(`${path}:9: bad\n${'noise\n'.repeat(1_000)}last\n`, examined);
  expect(shown).toBe(`app.conf:9: bad\n${'noise\n'.repeat(19)}last`);
});

test('three diagnostics at most; a line that the file does not have is only named', () => {
  const output = [9, 1, 2, 3].map((line) => `${path}:${line}: bad\n`).join('');
  expect(diagnostics(output, examined)).toBe(
    'app.conf:9: bad\napp.conf:1: bad\n  1 | one\napp.conf:2: bad\n  2 | two wrong;',
  );
});

test('output that names no line keeps its words, but not the name of the staged file', () => {
  const output = `${path} is no good, ask .app.conf.0000beef12345678\n`;
  expect(diagnostics(output, examined)).toBeUndefined();
  expect(aboutDestination(output, examined)).toBe(`${dest} is no good, ask app.conf\n`);
});

test("a warning of haproxy isn't taken for the cause of its alert", () => {
  const warning = `[WARNING]  (71) : config : parsing [${path}:2] : further entries are NOOP.\n`;
  const alert = "[ALERT]    (71) : config : Proxy 'f': unable to find required default_backend: 'web'.\n";
  expect(diagnostics(warning + alert, examined)).toBeUndefined();
});
