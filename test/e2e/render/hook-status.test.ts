import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { HIDDEN_FROM_USER } from '../../support/messages.ts';

describe('hooks are as visible as files', () => {
  const directory = scratch();
  let daemon: Daemon;
  const ctl = (...args: string[]) => daemon.confetctl(...args);
  const get = async (path: string) => {
    const response = await fetch(daemon.url + path);
    return { status: response.status, text: await response.text() };
  };

  beforeAll(async () => {
    const hook = (keys: string, more = '') =>
      `[[hook]]\nkeys = ["${keys}"]\ncommand = ["sh", "${directory}/hook.sh"]\n${more}`;
    writeFiles(directory, {
      'hook.sh': `cd "${directory}"; input=$(cat)
if test -e broken || echo "$input" | grep -q poison; then echo "rejected $ETCD_WATCH_VALUE"; exit 3; fi
sleep 0.1; echo "$input" >> log
`,
      'conf.d/notify.toml': hook('/h'),
      'conf.d/secret.toml': hook('/s', 'sensitive = true\n'),
      'templates/.keep': '',
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await eventually(async () => expect((await ctl('wait', '--local')).code).toBe(0));
    // The only member of a cluster reports only if another host does.
    await ctl('put', '/_confetd/alive/other', '');
  });
  afterAll(() => daemon?.stop());

  test('put --wait returns when the hook has run', async () => {
    expect(await ctl('put', '--wait', '/h/a', 'first')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('hook notify#1  ran\n'),
    });
    await waitForFile(join(directory, 'log'), (text) => text.includes('first'), { timeoutMs: 0 });
    expect((await ctl('put', '--wait', '/elsewhere', 'v')).stdout).not.toContain('hook');
    expect(await ctl('status', '--local')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('hook notify#1'),
    });
  });

  test('a failure shows in put --wait, the status, readiness, the metrics and the fleet', async () => {
    expect(await ctl('put', '--wait', '/h/b', 'poison')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /notify#1: hook failed on \/h\/b of revision \d+: exit 3: rejected poison/,
      ),
    });
    expect((await ctl('put', '--wait', '/elsewhere', 'v')).code).toBe(0);
    expect(await ctl('wait', '--local')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('notify#1: hook failed'),
    });
    expect(await ctl('status', '--local')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('rejected poison'),
    });
    expect((await ctl('status', '--local', 'secret#1')).code).toBe(0);
    expect((await ctl('why', '--local', 'notify#1')).stdout).toMatch(
      /^host \S+\nhook notify#1: failed.*rejected poison/s,
    );
    expect(JSON.parse((await ctl('status', '--local', '-w', 'json')).stdout).hooks[0]).toMatchObject({
      name: 'notify#1',
      state: 'failed',
      reason: { code: 'HookFailed', keys: ['/h/b'] },
      backlog: 1,
    });
    expect(await get('/readyz/render')).toEqual({
      status: 503,
      text: expect.stringContaining('hook notify#1\tfailed'),
    });
    expect((await get('/metrics')).text).toContain(
      'confetd_problem{reason="HookFailed",severity="warning",subject="notify#1"} 1',
    );
    await eventually(async () =>
      expect(await ctl('status')).toMatchObject({
        code: 1,
        stdout: expect.stringContaining('rejected poison'),
      }),
    );
    expect((await ctl('why')).stdout).toContain('hook notify#1: failed');
    expect(await ctl('wait', '--hosts=*')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('failed: notify#1'),
    });
  });

  test('accept skips the change that it fails on, and later ones are delivered', async () => {
    expect(await ctl('put', '--wait', '/h/c', 'later')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/on \/h\/b of .*1 later change waits(?!.*accept)/s),
    });
    expect((await ctl('why', 'notify#1')).stdout).toMatch(/doesn't help.*accept .*'notify#1'/s);
    expect(await ctl('accept', 'notify#1')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('(skipped /h/b of revision'),
    });
    expect((await ctl('wait', '--local')).code).toBe(0);
    expect(await waitForFile(join(directory, 'log'), (text) => text.includes('later'))).not.toContain(
      'poison',
    );
    expect((await get('/readyz/render')).status).toBe(200);
    expect((await get('/metrics')).text).toContain('confetd_hook_skipped_total{hook="notify#1"} 1');
    await eventually(async () => expect((await ctl('wait')).code).toBe(0));
    expect((await ctl('accept', 'notify#1')).stderr).toContain('nothing to accept');
  });

  test('the output of a sensitive hook is shown nowhere, and retry runs it again', async () => {
    writeFiles(directory, { broken: '' });
    const put = await ctl('put', '--wait', '/s/a', 'hunter2');
    const fleet = await eventually(async () => {
      const result = await ctl('status');
      expect(result.stdout).toMatch(/^FAILED +hook secret#1/m);
      return result;
    });
    const shown = JSON.stringify([put, fleet, await ctl('status', '--local'), await get('/readyz/render')]);
    expect(put.code).toBe(1);
    expect(shown + daemon.process.output).not.toContain('hunter2');
    rmSync(join(directory, 'broken'));
    expect((await ctl('retry', 'secret#1')).code).toBe(0);
    await eventually(async () => expect((await ctl('status', '--local')).code).toBe(0));
  });

  test('a user sees only the hooks whose keys they may read, and skips only those they may write', async () => {
    for (const command of [
      'user add root:r',
      'user grant-role root root',
      'user add ann:a',
      'role add app',
      'user grant-role ann app',
      'role grant-permission app read --prefix /h',
      'role grant-permission app readwrite /s/one',
      'auth enable',
    ])
      expect((await ctl(...command.split(' '))).code).toBe(0);
    const ann = (...args: string[]) => ctl('--user', 'ann:a', ...args);
    const root = (...args: string[]) => ctl('--user', 'root:r', ...args);
    expect(await ann('put', '--wait', '/s/one', 'poison')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`secret#1: there is an error, ${HIDDEN_FROM_USER}`),
    });
    expect((await root('put', '--wait', '/h/d', 'poison')).code).toBe(1);
    const { stdout } = await ann('status', '--local');
    expect(stdout).toContain('rejected poison');
    expect(stdout).toContain('1 hook not shown');
    expect(stdout).not.toContain('secret#1');
    expect(await get('/readyz/render')).toEqual({ status: 503, text: expect.not.stringContaining('poison') });
    await root('role', 'grant-permission', 'app', 'read', '--prefix', '/_confetd/');
    expect((await ann('accept', 'notify#1')).stderr).toContain('permission denied');
    await root('role', 'grant-permission', 'app', 'readwrite', '--prefix', '/h');
    expect(await ann('accept', 'notify#1')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('/h/d'),
    });
    await root('role', 'grant-permission', 'app', 'write', '--prefix', '/s');
    expect(await ann('accept', 'secret#1')).toMatchObject({ stdout: expect.not.stringContaining('/s/one') });
  });
});

describe('hooks beside a file', () => {
  const directory = scratch();
  let daemon: Daemon;
  const ctl = (...args: string[]) => daemon.confetctl(...args);
  const apply = (yaml: string, ...flags: string[]) => {
    writeFiles(directory, { 'keys.yaml': yaml });
    return ctl('apply', '--wait', ...flags, join(directory, 'keys.yaml'));
  };
  const HANGS = 'while test -d conf.d -a ! -e end; do sleep 0.2; done';
  const scopes = ['--local', '--hosts=*'];

  beforeAll(async () => {
    const hook = (keys: string, command: string, more = '') =>
      `[[hook]]\nkeys = ["${keys}"]\ncommand = "cd ${directory}; ${command}"\n${more}`;
    writeFiles(directory, {
      'conf.d/chat.toml': hook('/chat', 'test -e repaired && cat >> log', 'optional = true\n'),
      'conf.d/hangs.toml': hook('/hangs', HANGS, 'optional = true\nonce = "cluster"\n'),
      'conf.d/required.toml': hook('/app/fails', 'false') + hook('/app/slow', HANGS),
      'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${directory}/app"\nkeys = ["/app"]\nreload_cmd = "! grep bad ${directory}/app"\n`,
      'templates/app.tmpl': '{{range gets "/app/*"}}{{.Value}}\n{{end}}end\n',
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await ctl('put', '/app/first', '1');
    await eventually(async () => expect((await ctl('wait', '--local')).code).toBe(0));
  });
  afterAll(() => {
    writeFiles(directory, { end: '' });
    return daemon?.stop();
  });

  test('no wait waits for an optional hook, and its failure is a warning', async () => {
    for (const scope of scopes)
      for (const key of ['/chat/a', '/hangs/a'])
        expect(await ctl('put', '--wait', '--strict', scope, '--', key, scope)).toMatchObject({ code: 0 });
    await eventually(async () =>
      expect(await ctl('status')).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/warning +hook chat#1 .*2 changes to deliver.*\n +hook failed on/),
      }),
    );
    for (const scope of scopes)
      expect(await ctl('wait', '--strict', scope)).toMatchObject({
        code: 0,
        stderr: expect.stringMatching(/chat#1.*hook failed/s),
      });
    expect((await fetch(`${daemon.url}/readyz/render`)).status).toBe(200);
    expect(await (await fetch(`${daemon.url}/metrics`)).text()).toContain(
      'confetd_problem{reason="HookFailed",severity="warning",subject="chat#1"} 1',
    );
    expect(await ctl('del', '--wait', '--prefix', '/chat/')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('chat#1'),
    });
    await ctl('put', '/other/a', '1');
    expect(await ctl('del', '--wait', '--prefix', '/other/')).toMatchObject({ code: 0, stderr: '' });
    writeFiles(directory, { repaired: '' });
    await ctl('retry', 'chat#1');
    await waitForFile(join(directory, 'log'), (text) => /--local.*--hosts/s.test(text));
  });

  test('an error in the file of an optional hook fails no change of its keys', async () => {
    writeFiles(directory, { 'conf.d/typo.toml': '[[hook]]\nkeys = ["/app"]\noptional = true\nurl = "x"\n' });
    expect((await ctl('wait', '--local')).code).toBe(1);
    expect(await ctl('put', '--wait', '--strict', '/app/first', '2')).toMatchObject({ code: 0 });
    rmSync(join(directory, 'conf.d/typo.toml'));
    expect((await ctl('wait', '--local')).code).toBe(0);
  });

  test('apply advises a rollback only if a file lacks the change', async () => {
    for (const [index, scope] of scopes.entries())
      for (const [key, timeout] of [
        ['fails', '30s'],
        ['slow', '1s'],
      ])
        expect(await apply(`app: {${key}: v${index}}`, scope, `--timeout=${timeout}`)).toMatchObject({
          code: 1,
          stderr: expect.stringMatching(/is stored, but(?!.*rollback)/s),
        });
    expect((await apply('app: {fails: bad}')).stderr).toContain('To undo the change, and any later one');
  });
});

test("a daemon that has only hooks reports that it can't reach its store", async () => {
  const directory = scratch();
  writeFiles(directory, { 'conf.d/notify.toml': '[[hook]]\ncommand = "true"\n', 'templates/.keep': '' });
  const [absent, own] = [`127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  const daemon = spawnConfetd(
    [
      '--backend',
      'etcdv3',
      '--node',
      absent,
      '--watch',
      '--confdir',
      directory,
      '--listen-metrics-urls',
      own,
    ],
    { cwd: directory },
  );
  await eventually(
    async () => expect(await (await fetch(`${own}/readyz/render`)).text()).toContain('source lost'),
    {
      timeoutMs: 20_000,
      what: () => daemon.output,
    },
  );
  await daemon.end('SIGTERM');
});
