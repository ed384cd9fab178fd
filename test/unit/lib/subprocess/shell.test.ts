import { expect, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { commandRunner } from '../../../../src/lib/subprocess/run.ts';
import { replacingShell } from '../../../../src/lib/subprocess/shell.ts';

test.each([
  'app',
  'nginx -g "daemon off;"',
  `app 'a; b | c' "it's $HOME" a\\;b`,
  '/bin/echo "$@" *.conf\n',
  `$HOME/bin/app --port "\${PORT:-80}" --pid $(cat app.pid)`,
  'app <in >>log 2>&1',
  'app --color=#fff',
  '"$HOME/my app"',
  'app \\\n  --flag',
])('%j replaces its shell', (text) => {
  expect(replacingShell(text)).toBe(`exec ${text}`);
});

test('assignments stay in front', () => {
  expect(replacingShell(' A=1 B="a b" C= app x=y')).toBe(' A=1 B="a b" C= exec app x=y');
});

test.each([
  ...['', ' ', 'a; b', 'a && b', 'a || b', 'a | b', 'a &', 'a &>log', 'a\nb', 'a <<E\nx\nE'],
  ...['(a)', '{ a; }', '! a', 'f() (a)', 'time a', '[ -f a ]', '-a', '>log a', '2>/dev/null a'],
  ...['cd /', 'exit 3', 'exec a', '. ./a', 'kill -HUP 1', 'echo a', 'true', 'A=1 cd /', 'A=/a', 'A=1 B=/b'],
  ...[`\${RELOAD:-/bin/true} a`, '$(cat /etc/command) a', 'a>b', 'a\n\nb', 'a \\\n#b'],
  ...['$COMMAND', '"cd" /', 'a `b`', "a # '\nb # '", 'a "$(b "c")"; d', `a "$(b '"')"; c "'"`, 'a "b'],
])('%j keeps its shell', (text) => {
  expect(replacingShell(text)).toBe(text);
});

test('a long text is read once', () => {
  const text = `${'A=1 '.repeat(30_000)};`;
  expect(replacingShell(text)).toBe(text);
});

test('the program is the child, with its variables and redirections', async () => {
  const text = `A="a b" sh -c 'echo $PPID "$A" >&2' 2>&1`;
  const { output } = await commandRunner(new NodeClock())(text, { timeoutMs: 30_000 });
  expect(output).toBe(`${process.pid} a b\n`);
});
