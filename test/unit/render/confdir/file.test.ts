import { hostname } from 'node:os';
import { describe, expect, it } from 'vitest';
import { formatProblem, load } from '../../../../src/render/confdir/load.js';
import { BAD_HEADER } from '../../../support/messages.js';
import { problems, root, template, useDirectory, write } from './temporary-confdir.js';

useDirectory();

describe('a hook', () => {
  it('takes patterns in keys, and follows the directories in which they search', async () => {
    await write('a.toml', '[[hook]]\ncommand = "c"\nprefix = "/p[1]"\nkeys = ["/s/*/cert", "b/*", "c?"]');
    expect((await load(root)).hooks).toMatchObject([
      {
        subtrees: ['/p[1]/s', '/p[1]/b', '/p[1]'],
        patterns: ['/p\\[1]/s/*/cert', '/p\\[1]/b', '/p\\[1]/c?'],
      },
    ]);
  });

  it('refuses a malformed pattern, and a template warns of any', async () => {
    await write('a.toml', '[[hook]]\ncommand = "c"\nkeys = ["/s/["]');
    await write('web.toml', template('keys = ["/s/*/cert"]'));
    expect((await load(root)).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('syntax error in pattern') },
      { severity: 'warning', message: expect.stringContaining('write "/s", and use the pattern in gets') },
    ]);
  });

  it('can be in a file of its own or next to a template', async () => {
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

  it.each([
    ['command = "echo $CONFETD_KEY"', false],
    ['command = "a"\ndebounce = "0s"', false],
    ['command = "a"\ndebounce = "1s"\nbatch = false', false],
    ['command = "a $CONFETD_COUNT $CONFETD_REVISION $CONFETD_GAP $CONFETD_KEY_FILE"\nbatch = true', true],
  ])('with %j has batch = %s', async (settings, batch) => {
    await write('h.toml', `[[hook]]\n${settings}`);
    expect(await load(root)).toMatchObject({ problems: [], hooks: [{ batch }] });
  });

  it('posts single changes to a url, with secrets from the environment', async () => {
    await write('w.toml', `[[hook]]\nurl = "https://a/\${T}"\nheaders = ["X-Token: \${T}"]\ndebounce = "1s"`);
    expect((await load(root, { env: { T: 't' } })).hooks).toMatchObject([
      { target: { url: 'https://a/t', headers: [['x-token', 't']] }, batch: false, wait: { minMs: 1_000 } },
    ]);
  });

  it.each([
    ['command = "a"\nurl = "http://a/hunter2"', 'either a command or a url'],
    ['command = "a"\nheaders = ["A: hunter2"]', 'headers requires a url'],
    ['command = "a"\nwait = { min = "1s" }', 'a command with wait must state batch'],
    ['command = "a"\ndebounce = "1s"', 'a command with debounce must state batch'],
    ['command = "hunter2 $CONFETD_KEY"\nbatch = true', 'command uses CONFETD_KEY'],
    ['command = ["printenv", "ETCD_WATCH_VALUE"]\nbatch = true', 'command uses ETCD_WATCH_VALUE'],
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

describe('a registration', () => {
  it('has defaults for everything but its key and value', async () => {
    await write('web.toml', '[[register]]\nkey = "/services/web/a"\nvalue = "10.0.0.5:8001"\n');
    const { registers, problems } = await load(root);
    expect([problems, registers]).toEqual([
      [],
      [
        {
          name: 'web#1',
          position: { file: `${root}/conf.d/web.toml`, line: 1, column: 1 },
          key: '/services/web/a',
          value: '10.0.0.5:8001',
          ttl: 10,
          probe: undefined,
          checkIntervalMs: 2_000,
        },
      ],
    ]);
  });

  it('expands variables and HOSTNAME, uses the prefix, and has the same probe as a resource', async () => {
    await write(
      'web.toml',
      `[[register]]
prefix = "/prod"
key = "services/web/\${HOSTNAME}"
value = "\${ADDRESS}:8001"
ttl = "4500ms"
probe = { http = "http://\${ADDRESS}:8001/health", command = ["test", "-e", "/run/ready"], timeout = 4 }
probe_interval = 3

[[register]]
key = "/b"
value = "x"
probe = { tcp = "[::1]:8001" }
`,
    );
    const { registers, problems } = await load(root, { env: { ADDRESS: '10.0.0.5' } });
    expect(problems).toEqual([]);
    expect(registers).toMatchObject([
      {
        key: `/prod/services/web/${hostname()}`,
        value: '10.0.0.5:8001',
        ttl: 5,
        checkIntervalMs: 3_000,
        probe: {
          http: 'http://10.0.0.5:8001/health',
          tcp: undefined,
          command: ['test', '-e', '/run/ready'],
          timeoutMs: 4_000,
        },
      },
      { name: 'web#2', probe: { http: undefined, tcp: '[::1]:8001', command: undefined, timeoutMs: 2_000 } },
    ]);
    expect((await load(root, { env: { ADDRESS: 'x', HOSTNAME: 'a' } })).registers[0]?.key).toBe(
      '/prod/services/web/a',
    );
  });

  it.each([
    ['', ['1:1 error key is missing: write key =', '1:1 error value is missing: write value =']],
    ['key = "/a"\nvalue = ""', ['3:9 error value is empty']],
    [
      'key = "/a"\nvalue = "b"\nprobe = { http = "localhost:80" }',
      ['4:18 error http is "localhost:80": expected a URL'],
    ],
    ['key = "/a"\nvalue = "b"\nttl = 0', ['4:7 error ttl is 0']],
    ['key = "/a"\nvalue = "b"\ninterval = 1', ['4:1 error unknown key interval']],
  ])('%j is rejected', async (text, expected) => {
    expect(await problems(`[[register]]\n${text}\n`)).toEqual(
      expected.map((message) => expect.stringContaining(message)),
    );
  });

  it('is rejected if another one has the same key', async () => {
    await write('a.toml', '[[register]]\nkey = "/a"\nvalue = "1"\n');
    await write('b.toml', '[[register]]\nkey = "a"\nvalue = "2"\n');
    const { registers, problems } = await load(root);
    expect(registers.map(({ value }) => value)).toEqual(['1']);
    expect(problems.map(formatProblem)).toEqual([
      `${root}/conf.d/b.toml:1:1: key "/a" is already registered by ${root}/conf.d/a.toml:1: remove one of the two`,
    ]);
  });
});
