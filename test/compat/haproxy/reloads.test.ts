import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort, eventually } from '../../support/daemon.ts';
import { Instance, type Setup } from './instance.ts';
import { haproxyPrograms, type Program } from './programs.ts';
import { SLOW_LOADING } from './slow-loading.ts';

/** Passes `haproxy -c`. */
const UNBINDABLE = 'bind "/missing/$SECRET.sock"';

const SETUPS: Readonly<Record<string, Setup>> = {
  'a master socket': {},
  'a master socket and a reload_cmd': { hasReloadCmd: true },
  // Only the timeout of the proof shows that a reload has failed.
  'no master socket': { hasMasterSocket: false, proofTimeoutMs: 5_000 },
};

/** Starts an HAProxy that answers with `old`. `files` returns its files for another answer and one more line. */
async function start(program: Program, setup: Setup) {
  const port = await claimPort();
  const files = (answer: string, line = '') => ({
    'slow.lua': SLOW_LOADING,
    'haproxy.cfg': `global
  nbthread 1
  maxconn 100
  lua-load slow.lua
defaults
  mode http
  timeout client 30s
frontend front
  bind 127.0.0.1:${port}
  ${line}
  http-request return content-type text/plain string ${answer}
`,
  });
  const haproxy = await Instance.start(program, files('old'), setup);
  onTestFinished(() => haproxy.stop());
  const ask = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
  return { haproxy, files, ask };
}

/** Starts a reload without confetd, and resolves when HAProxy has read its main file but is still loading. */
async function beginReload(haproxy: Instance): Promise<void> {
  rmSync(haproxy.path('loading'));
  haproxy.process.signal('SIGUSR2');
  await eventually(() => expect(existsSync(haproxy.path('loading'))).toBe(true));
}

describe.each(await haproxyPrograms())('HAProxy $version, which loads slowly', (program) => {
  describe.each(Object.entries(SETUPS))('with %s', (_name, setup) => {
    test('serves a change as soon as it is active', async () => {
      const { haproxy, files, ask } = await start(program, setup);
      for (const answer of ['first', 'second']) {
        expect(await haproxy.apply(files(answer))).toMatchObject({ status: 'active' });
        expect(await ask()).toBe(answer);
      }
    });

    test('rejects a change that only the reload fails on, and takes the next one', async () => {
      const { haproxy, files, ask } = await start(program, { ...setup, env: { SECRET: 'swordfish' } });
      const { status, reason, output } = await haproxy.apply(files('new', UNBINDABLE));
      expect(status).toBe('rejected');
      if (setup.hasMasterSocket === false) expect(reason).toContain('-S /run/haproxy-master.sock');
      else if (!program.version.startsWith('2.'))
        expect(output).toMatch(/^\[ALERT\].* cannot bind UNIX socket .*\/missing\/\$\{SECRET\}\.sock/);
      expect(await ask()).toBe('old');
      expect(await haproxy.apply(files('old'), 'rollback')).toMatchObject({ status: 'active' });
      expect(await haproxy.apply(files('next'))).toMatchObject({ status: 'active' });
      expect(await ask()).toBe('next');
    });

    test.each([
      ['succeeds', ''],
      ['fails', UNBINDABLE],
    ])('loads a change after another reload that is under way and %s', async (_outcome, line) => {
      const { haproxy, files, ask } = await start(program, setup);
      writeFileSync(haproxy.path('haproxy.cfg'), files('other', line)['haproxy.cfg']);
      await beginReload(haproxy);
      expect(await haproxy.apply(files('new'))).toMatchObject({ status: 'active' });
      expect(await ask()).toBe('new');
    });
  });

  test('keeps a change of a map that is made while another reload is under way', async () => {
    const { haproxy, files, ask } = await start(program, {});
    const withMap = (answer: string) => ({
      ...files('none', 'http-request return content-type text/plain lf-string %[path,map(a.map)]'),
      'a.map': `/ ${answer}\n`,
    });
    await haproxy.reload(withMap('old'));
    await beginReload(haproxy);
    const { status, steps } = await haproxy.apply(withMap('new'));
    expect([status, steps.map(({ type }) => type)]).toEqual(['active', ['update']]);
    await eventually(() => expect(haproxy.process.output.match(/Loading success/g)).toHaveLength(3));
    expect(await ask()).toBe('new');
  });
});

test.each(await haproxyPrograms())(
  'confetd reports what a reload of HAProxy $version keeps',
  async (program) => {
    const files = (mode: string, line: string) => ({
      'haproxy.cfg': `global
  nbthread 1
  maxconn 100
  stats socket unix@admin.sock mode ${mode}
  ${line}
  description "v\${V}"
`,
    });
    const haproxy = await Instance.start(program, files('666', 'setenv V 1'));
    onTestFinished(() => haproxy.stop());
    const isReported = async (mode: string, line: string): Promise<boolean> => {
      const { status, notInEffect } = await haproxy.apply(files(mode, line));
      expect(status).toBe('active');
      return notInEffect?.size === 1;
    };
    for (const [line, value] of [
      ['setenv V 2', '2'],
      ['presetenv V 3', '3'],
      ['setenv V 4', '4'],
      ['', ''],
    ] as const) {
      const reported = await isReported('666', line);
      expect(reported).toBe(!(await haproxy.command('show info')).includes(`description: v${value}\n`));
    }
    expect(await isReported('600', 'setenv V 1')).toBe(true);
    expect(statSync(haproxy.path('admin.sock')).mode & 0o777).toBe(0o666);
  },
);
