import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { claimPort, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { OUTPUT_IS_TEMPLATE } from '../../support/messages.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

function workspace() {
  const cwd = scratch();
  writeFiles(cwd, {
    'a/in.hbs': 'a={{> port}}',
    'a/port.hbs': '{{getv "/app/port"}}\n',
    'b.tmpl': 'b={{getv "/other"}}\n',
    'missing.tmpl': '{{getv "/none"}}',
    out: 'old\n',
  });
  const env = { APP_PORT: '80', OTHER: 'x' };
  return {
    cwd,
    /** Runs a script in which `render` is the command. */
    sh: (script: string) => {
      const all = `render() { ${inShell(CONFETD)} render "$@"; }\n${script}`;
      return run('/bin/sh', ['-ec', all], { cwd, env });
    },
    out: () => readFileSync(join(cwd, 'out'), 'utf8'),
    render: (templates: readonly string[], ...more: readonly string[]) =>
      runConfetd(['render', 'env', ...templates.map((one) => `--template=${one}`), ...more], { cwd, env }),
  };
}

test('--template prints templates of both languages, which see all keys and the partials next to them', async () => {
  const result = await workspace().render(['a/in.hbs', 'b.tmpl']);
  expect(result).toMatchObject({ code: 0, stdout: 'a=80\nb=x\n', stderr: '' });
});

test('--template IN:OUT replaces OUT and keeps its mode, unless it is only compared', async () => {
  const { cwd, out, render } = workspace();
  const path = join(cwd, 'out');
  const compared = await render(['b.tmpl:out'], '--diff', '--exit-code');
  expect(compared).toMatchObject({ code: 2, stdout: expect.stringContaining('-old\n+b=x\n') });
  chmodSync(path, 0o600);
  const before = statSync(path);
  expect(out()).toBe('old\n');
  expect(await render(['b.tmpl:out', 'a/in.hbs'])).toMatchObject({ code: 0, stdout: 'a=80\n' });
  expect([out(), statSync(path).mode]).toEqual(['b=x\n', before.mode]);
  expect(statSync(path).ino).not.toBe(before.ino);
  expect(readdirSync(cwd).sort()).toEqual(['a', 'b.tmpl', 'missing.tmpl', 'out']);
});

test('an error names the template once', async () => {
  const { stderr } = await workspace().render(['missing.tmpl']);
  expect(stderr).toMatch(/^confetd: template: missing\.tmpl:1:/);
});

test.each([
  ['missing.tmpl', 'key does not exist: /none'],
  ['b.tmpl:nowhere/out', 'nowhere'],
])('nothing is written or printed if --template %s fails', async (failing, message) => {
  const { out, render } = workspace();
  const result = await render(['b.tmpl:out', 'a/in.hbs', failing]);
  expect(result).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
  expect(out()).toBe('old\n');
});

test('a link does not make the output replace its template', async () => {
  const { cwd, render } = workspace();
  symlinkSync('b.tmpl', join(cwd, 'link'));
  expect(await render(['b.tmpl:link'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(OUTPUT_IS_TEMPLATE),
  });
  expect(readFileSync(join(cwd, 'b.tmpl'), 'utf8')).toContain('getv');
});

test('a full disk behind standard output is an error of one line', () => {
  const script = '"$@" render env --template b.tmpl > /dev/full';
  const { status, stderr } = spawnSync('/bin/sh', ['-c', script, 'sh', ...CONFETD], {
    cwd: workspace().cwd,
    env: { OTHER: 'x' },
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([
    1,
    expect.stringMatching(/^confetd: can't write the output: ENOSPC.*\n$/),
  ]);
});

test('--template - reads standard input, in either language', async () => {
  const { sh, out } = workspace();
  expect(await sh(`echo 'p={{> a/port}}' | render env --template -`)).toMatchObject({
    code: 0,
    stdout: 'p=80\n\n',
  });
  const go = `echo '{{"x" | toUpper}}{{with 1}}{{.}}{{end}}' | render env --template -:out`;
  expect(await sh(go)).toMatchObject({ code: 1, stderr: expect.stringContaining('add --language go') });
  expect(await sh(`echo '{{toUpper "a" "b"}}' | render env --template -`)).toMatchObject({
    code: 1,
    stderr: expect.not.stringContaining('--language'),
  });
  const keyless = await sh(`echo '{{valid (getenv "NONE") "port"}}' | render --template -`);
  expect(keyless.stderr).toContain('must be a whole number');
  expect(await sh(': | render env --template -:out')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('standard input is empty'),
  });
  expect(out()).toBe('old\n');
  await sh(`${go} --language go`);
  expect(out()).toBe('X1\n');
});

test('a directory is rendered without its partials, with the umask, and then the command runs', async () => {
  const { cwd, sh } = workspace();
  writeFiles(cwd, { 'a/sub/.env.hbs': '{{> port}}', 'a/run.sh': '{{getv "/other"}}\n', 'a/.git/x': '{{' });
  chmodSync(join(cwd, 'a/run.sh'), 0o755);
  // The command has the name of a backend.
  const list = `env sh -c 'cd new; stat -c "%n %a" $(find . | LC_ALL=C sort); cat in run.sh sub/.env; exit 7'`;
  expect(await sh(`umask 027; render --backend env --template a:new -- ${list}`)).toMatchObject({
    code: 7,
    stdout: '. 750\n./in 640\n./run.sh 750\n./sub 750\n./sub/.env 640\na=80\nx\n80\n',
  });
  expect(await sh('render env --template missing.tmpl -- echo ran')).toMatchObject({ code: 1, stdout: '' });
});

test('a mistake in a template starts no program, but a false word in a condition only warns', async () => {
  const { cwd, sh, out } = workspace();
  const conditions = '{{if "off"}}x{{end}}'.repeat(6);
  writeFiles(cwd, {
    'words.tmpl': conditions,
    'words.hbs': 'x{{#if DEBUG}}debug = {{DEBUG}}{{/if}}',
    'order.tmpl': '{{default .Env.OTHER "none"}}',
    'unset.tmpl': `${conditions}{{.Env.NONE}}`,
    'block.hbs': '{{#each (list 1)}}{{default 1 app.port}}{{/each}}',
  });
  for (const [argument, advice] of [
    ['order.tmpl:out', 'write (default "none" .Env.OTHER)'],
    ['unset.tmpl', 'set the variable NONE'],
    ['block.hbs:out', '@root.app.port'],
  ] as const)
    expect(await sh(`render env --template ${argument} -- echo ran`)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining(advice),
    });
  expect(out()).toBe('old\n');
  expect(await sh('render env --template words.tmpl:out -- cat out')).toMatchObject({
    code: 0,
    stdout: 'xxxxxx',
    stderr: expect.stringContaining('counts as true'),
  });
  expect(await sh('DEBUG=false render env --template words.hbs:out -- cat out')).toMatchObject({
    code: 0,
    stdout: 'x',
    stderr: expect.stringContaining('counts as false'),
  });
  for (const template of ['words.tmpl', 'words.hbs'])
    expect((await sh(`DEBUG=false render env --strict --template ${template}`)).code).toBe(0);
});

test('a directory can be rendered into itself repeatedly', async () => {
  const { sh } = workspace();
  const script = 'render env --template a:a; APP_PORT=81 render env --template a:a -- cat a/in';
  expect(await sh(script)).toMatchObject({ code: 0, stdout: 'a=81\n' });
});

test('only a template that asks for no key is rendered without the store', async () => {
  const { cwd, sh, out } = workspace();
  const render = `render --node 127.0.0.1:${await claimPort()} --timeout 100ms`;
  writeFiles(cwd, {
    'none.hbs': '{{#each (split "a,b" ",")}}{{this}}{{/each}}{{#if (getenv "UNSET")}}{{getv "/a"}}{{/if}}',
    'none.tmpl': '{{getenv "OTHER"}}',
    'default.hbs': '{{getv "/a" "default"}}',
    'list.tmpl': '{{range ls "/"}}{{.}}{{end}}',
    'revision.hbs': '{{@revision}}',
  });
  for (const name of ['default.hbs', 'list.tmpl', 'revision.hbs'])
    expect(await sh(`${render} --template none.tmpl --template ${name}:out`), name).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/nothing listens|--timeout/),
    });
  expect(out()).toBe('old\n');
  expect(await sh(`${render} --template none.tmpl --template none.hbs:out`)).toMatchObject({
    code: 0,
    stdout: 'x',
  });
  expect(out()).toBe('ab');
});

test('--template without render names that command', async () => {
  const { stderr } = await runConfetd(['env', '--onetime', '--template', 'a:b']);
  expect(stderr).toContain('confetd render env --template');
});

test.each([
  ['render env --confdir . < b.tmpl', 'confetd render env --template -'],
  ['render --confdir . b.tmpl', 'confetd render env --template b.tmpl'],
  ['render --template b.tmpl --timeout 1h', 'confetd render env --template b.tmpl'],
])('%s says at once what to type', async (line, advice) => {
  expect(await workspace().sh(line)).toMatchObject({ code: 1, stderr: expect.stringContaining(advice) });
});

test('the extension .template is removed, and a template for envsubst is refused', async () => {
  const { cwd, sh } = workspace();
  writeFiles(cwd, {
    'go/a.conf.template': '{{getenv "OTHER"}} $host',
    'sh/a.conf.template': `listen \${PORT};`,
  });
  expect(await sh('render env --template go:new -- cat new/a.conf')).toMatchObject({ stdout: 'x $host' });
  expect(await sh('render env --template sh:new')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('rename the file to a.conf.hbs, and write {{PORT}}'),
  });
});

test('--strict accepts a file that is replaced with nothing but defaults', async () => {
  const { cwd, out } = workspace();
  writeFiles(cwd, {
    'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "out"\n',
    'templates/a.hbs': '{{default "4" APP_WORKERS}}',
  });
  const { code } = await runConfetd(['env', '--onetime', '--strict', '--confdir=.'], { cwd });
  expect([code, out()]).toEqual([0, '4']);
});

test('a backend warns of a value that YAML converts, whereas --mock keeps its text and skips a README', async () => {
  const { cwd, sh } = workspace();
  const prose = 'These are our keys.\n';
  writeFiles(cwd, { 'keys/a.yaml': 'other: 012345\nunread: on\n', 'keys/README': prose, 'keys/b.md': prose });
  for (const backend of ['file=keys/a.yaml', 'command=cat keys/a.yaml'])
    expect(await sh(`render --backend '${backend}' --template b.tmpl`)).toMatchObject({
      stdout: 'b=5349\n',
      stderr: expect.stringContaining('the unquoted value of "/other" was converted'),
    });
  expect(await sh('render --mock keys --template b.tmpl')).toMatchObject({
    stdout: 'b=012345\n',
    stderr: '',
  });
});

test('the backend file warns of a second document, which fails --strict, and the backend command refuses it', async () => {
  const { cwd, sh } = workspace();
  writeFiles(cwd, { 'two.yaml': 'other: 1\n---\nother: 2\n' });
  const stderr = expect.stringContaining(':2:1: a second document begins here');
  const render = (flags: string) => sh(`render ${flags} --template b.tmpl`);
  expect(await render('--backend file=two.yaml')).toMatchObject({ code: 0, stdout: 'b=1\n', stderr });
  expect(await render('--backend file=two.yaml --backend env --strict')).toMatchObject({ code: 1, stderr });
  expect(await render("--backend 'command=cat two.yaml' --timeout 1s")).toMatchObject({ stdout: '', stderr });
});

test('a template on standard input is neither ignored nor copied with the placeholders of envsubst', async () => {
  const { cwd, sh } = workspace();
  writeFiles(cwd, {
    'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "out"\n',
    'templates/a.hbs': 'a',
    'in.conf': 'listen $PORT;',
  });
  expect(await sh('render env --confdir . < b.tmpl')).toMatchObject({ code: 1, stdout: '' });
  expect(await sh('cat b.tmpl | render env --confdir .')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('standard input is ignored'),
  });
  expect(await sh('render env --template - < in.conf')).toMatchObject({ code: 1, stdout: '' });
});

test('an optional field is no reason to contact a store', async () => {
  const { cwd, sh } = workspace();
  writeFiles(cwd, { 'field.hbs': '{{#with (dict "host" "a")}}{{default 80 port}}{{/with}}' });
  expect(await sh('render --template field.hbs')).toMatchObject({ code: 0, stdout: '80' });
});
