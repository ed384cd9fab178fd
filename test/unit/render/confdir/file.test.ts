import { hostname } from 'node:os';
import { describe, expect, test } from 'vitest';
import { formatProblem, load } from '../../../../src/render/confdir/load.ts';
import { BAD_HEADER } from '../../../support/messages.ts';
import { root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('a hook', () => {
  test('takes patterns in keys, and follows the directories in which they search', async () => {
    await write('a.toml', '[[hook]]\ncommand = "c"\nprefix = "/p[1]"\nkeys = ["/s/*/cert", "b/*", "c?"]');
    expect((await load(root)).hooks).toMatchObject([
      {
        subtrees: ['/p[1]/s', '/p[1]/b', '/p[1]'],
        patterns: ['/p\\[1]/s/*/cert', '/p\\[1]/b', '/p\\[1]/c?'],
      },
    ]);
  });

  test('refuses a malformed pattern, and a template warns of any', async () => {
    await write('a.toml', '[[hook]]\ncommand = "c"\nkeys = ["/s/["]');
    await write('web.toml', template('keys = ["/s/*/cert"]'));
    expect((await load(root)).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('syntax error in pattern') },
      { severity: 'warning', message: expect.stringContaining('write "/s", and use the pattern in gets') },
    ]);
  });

  test('can be in a file of its own or next to a template', async () => {
    await write(
      'web.toml',
      template(
        '[[hook]]',
        'command = "a"',
        '[[hook]]',
        'keys = ["x"]',
        'prefix = "/p"',
        'command = ["b"]',
        'timeout = 3',
      ),
    );
    await write('x/alone.toml', '[[hook]]\ncommand = "c"');
    const { resources, hooks, problems } = await load(root);
    expect([problems, resources.length]).toEqual([[], 1]);
    expect(hooks).toMatchObject([
      { name: 'web#1', prefix: '', subtrees: [''], target: 'a', timeoutMs: 60_000, position: { line: 4 } },
      {
        name: 'web#2',
        prefix: '/p',
        subtrees: ['/p/x'],
        target: ['b'],
        timeoutMs: 3_000,
        position: { line: 6 },
      },
      { name: 'x/alone#1', target: 'c' },
    ]);
  });

  test.each([
    ['command = "echo $CONFETD_KEY"', false],
    ['command = "a"\ndebounce = "0s"', false],
    ['command = "a"\ndebounce = "1s"\nbatch = false', false],
    ['command = "a $CONFETD_COUNT $CONFETD_REVISION $CONFETD_GAP $CONFETD_KEY_FILE"\nbatch = true', true],
  ])('with %j has batch = %s', async (settings, batch) => {
    await write('h.toml', `[[hook]]\n${settings}`);
    expect(await load(root)).toMatchObject({ problems: [], hooks: [{ batch }] });
  });

  test.each([
    ['command = "test -n \\"$CONFETD_GAP\\""', 'run'],
    ['command = ["sh", "-c", "a $CONFETD_GAP"]\non_gap = "skip"', 'skip'],
    ['command = "a $CONFETD_GAPS"', 'warn'],
    ['url = "http://a/"', 'run'],
  ])('with %j answers a gap with %s', async (settings, onGap) => {
    await write('h.toml', `[[hook]]\n${settings}`);
    expect(await load(root)).toMatchObject({ problems: [], hooks: [{ onGap }] });
  });

  test('posts single changes to a url, with secrets from the environment', async () => {
    await write('w.toml', `[[hook]]\nurl = "https://a/\${T}"\nheaders = ["X-Token: \${T}"]\ndebounce = "1s"`);
    expect((await load(root, { env: { T: 't' } })).hooks).toMatchObject([
      { target: { url: 'https://a/t', headers: [['x-token', 't']] }, batch: false, wait: { minMs: 1_000 } },
    ]);
  });

  test.each([
    ['command = "a"\nurl = "http://a/hunter2"', 'either a command or a url'],
    ['command = "a"\nname = "a#1"', 'name is not valid'],
    ['command = "a"\nname = "/etc/a"', 'name is not valid'],
    ['command = "a"\nattempts = 0', 'attempts'],
    ['url = "http://a/"\non_gap = "skip"', 'always gets gaps'],
    ['command = "a"\nbatch = true\non_gap = "skip"', 'always gets gaps'],
    ['command = "a"\nheaders = ["A: hunter2"]', 'headers requires a url'],
    ['command = "a"\nwait = { min = "1s" }', 'a command with wait must state batch'],
    ['command = "a"\ndebounce = "1s"', 'a command with debounce must state batch'],
    ['command = "hunter2 $CONFETD_KEY"\nbatch = true', 'command uses CONFETD_KEY'],
    ['command = ["printenv", "ETCD_WATCH_VALUE"]\nbatch = true', 'command uses ETCD_WATCH_VALUE'],
    ['url = "http://a/hunter2"\non_start = "run"', `on_start = "run" can't be used with url`],
    ['command = "a"\non_start = "run"\nafter_files = true', "can't be used with after_files"],
    ['command = "a"\non_start = "run"\nonce = "cluster"', `can't be used with once = "cluster"`],
    ['url = "http://a/hunter2/{{key}}"', "w.toml:2:7: url contains {{, but isn't a template"],
    ['url = "http://a"\nheaders = ["A: b", "B: hunter2{{key}}"]', 'w.toml:3:11: headers[1] contains {{'],
    ['url = "ftp://a/hunter2"', 'url is not valid'],
    ['url = "http://u:hunter2%@a/"', 'url is not valid'],
    ['url = "http://a"\nheaders = ["hunter2"]', `headers[0] ${BAD_HEADER}`],
    ['url = "http://a"\nheaders = ["Content-Length: 1"]', "can't be set"],
  ])('with %j has an error that quotes no secret', async (settings, message) => {
    await write('w.toml', `[[hook]]\n${settings}`);
    const text = (await load(root)).problems.map(formatProblem).join();
    expect(text).toContain(message);
    expect(text).not.toContain('hunter2');
  });
});

test('expands HOSTNAME even if the environment lacks it', async () => {
  await write('a.toml', `[[hook]]\ncommand = "c"\nprefix = "/\${HOSTNAME}"\nkeys = ["/k"]`);
  expect((await load(root, { env: {} })).hooks[0]?.subtrees).toEqual([`/${hostname()}/k`]);
  expect((await load(root, { env: { HOSTNAME: 'a' } })).hooks[0]?.subtrees).toEqual(['/a/k']);
});
