import { describe, expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { NOT_REGULAR } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';

/** Returns the errors of a one-shot that fails. */
async function errorsOf(template: string, settings: string, backends = ['env']): Promise<string> {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "a"\n${settings}`,
    'conf.d/b.toml': '[template]\nsrc = "b.hbs"\ndest = "b"',
    'templates/a.hbs': template,
    'templates/b.hbs': 'b',
    'keys.yaml': 'guess: hunter2',
  });
  const args = [
    ...backends.flatMap((one) => ['--backend', one]),
    '--onetime',
    '--confdir',
    cwd,
    '--',
    'true',
  ];
  const { code, stderr } = await runConfetd(args, { cwd, env: { APP_X: 'hunter2' } });
  expect(code).toBe(1);
  return stderr;
}

const SENSITIVE = 'mode = "0600"';

describe('the error of a sensitive file', () => {
  test.each([
    '{{valid (getv "/app/x" "80") "port"}}',
    '{{valid app.x "port"}}',
    '{{len (valid (compact (split app.x "t")) "[ip:port]")}}',
    '{{parseBool app.x}}',
    '{{validGetv "/app/x" "port"}}',
  ])('names the variable, but not its value: %s', async (template) => {
    const errors = await errorsOf(template, SENSITIVE);
    expect(errors).toContain('"/app/x" from the environment variable APP_X');
    expect(errors).not.toMatch(/hunter2|strconv/);
  });

  test('says that --reveal belongs before the command', async () => {
    const errors = await errorsOf('{{app.x}}', `${SENSITIVE}\ncheck_cmd = "cat {{.src}}; false"`);
    expect(errors).toContain('with --reveal before the --]');
  });

  test("doesn't confirm a guess from another backend", async () => {
    const errors = await errorsOf('{{app.x}}{{valid guess "port"}}', SENSITIVE, ['file=keys.yaml', 'env']);
    expect(errors).toContain('must be a whole number');
    expect(errors).not.toMatch(/APP_X|redacted/);
  });

  test("says why a file can't be read, and hides a computed path", async () => {
    expect(await errorsOf('{{file "/etc"}}', SENSITIVE)).toContain(NOT_REGULAR);
    const errors = await errorsOf('{{file app.x}}', SENSITIVE);
    expect(errors).toContain('no such file');
    expect(errors).not.toContain('hunter2');
  });

  test.each(['{{ $labels.instance }}', '{{ $value | humanize }}'])('names the escape for %s', async (tag) => {
    expect(await errorsOf(tag, SENSITIVE)).toMatch(/another program, write \\+\{\{/);
  });
});

test('the advice for a missing key begins with its variable', async () => {
  expect(await errorsOf('{{app.missing}}', '')).toContain('variable APP_MISSING, or give it a default');
});

test('a one-shot reports a repeated check once, and ends by saying that the command is not run', async () => {
  const errors = await errorsOf('a', 'check_cmd = "false {{.src}}"');
  expect(errors.match(new RegExp(checkFailed(), 'g'))).toHaveLength(1);
  expect(errors).toMatch(/confetd: true was not started, because of the errors above\n$/);
});

test('among layers, a longer variable sets no key, and all missing variables are named', async () => {
  const template = '{{#if app}}{{WRONG}}{{/if}}{{guess}}{{DB_HOST}}{{DB_PORT}}';
  const errors = await errorsOf(template, SENSITIVE, ['file=keys.yaml', 'env']);
  expect(errors).toMatch(/DB_HOST is absent.*; also missing: DB_PORT /);
});
