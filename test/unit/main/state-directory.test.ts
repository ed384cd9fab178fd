import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { chooseStateDirectory } from '../../../src/main/state-directory/index.ts';
import { defaultStateDirectory } from '../../../src/main/state-directory/name.ts';

function flagsOf(args: string) {
  const config = readConfig(args.split(' '), {});
  if (config === undefined) throw new Error('help was not requested');
  return config.flags;
}

describe('the default state directory', () => {
  const pathOf = (args: string, env = {}, uid = 0) => defaultStateDirectory(flagsOf(args), env, uid);

  it('is below /var/lib for root, and in the home directory for others', () => {
    const parentOf = (env: NodeJS.ProcessEnv, uid: number) =>
      dirname(pathOf('--backend env', env, uid) ?? '');
    expect(parentOf({ HOME: '/h', XDG_STATE_HOME: '/x' }, 0)).toBe('/var/lib/confetd-state');
    expect(parentOf({ HOME: '/h', XDG_STATE_HOME: '/x' }, 1000)).toBe('/x/confetd');
    expect(parentOf({ HOME: '/h', XDG_STATE_HOME: 'x' }, 1000)).toBe('/h/.local/state/confetd');
    expect(parentOf({ HOME: '/h', CONFETD_STATE_HOME: '/c' }, 1000)).toBe('/c');
    expect(pathOf('--backend env', { HOME: '' }, 1000)).toBeUndefined();
  });

  it('keeps the name under which later releases look for it', () => {
    expect(pathOf('--confdir /etc/confd --backend etcd')).toMatchInlineSnapshot(
      `"/var/lib/confetd-state/etc-confd-etcd-4da90c9f1ab0b9d3"`,
    );
  });

  it('depends on the confdir, the kind of backend and the prefix, and not on addresses or spelling', () => {
    const path = pathOf('--confdir /a --backend etcdv3 --prefix /p --node a:1');
    expect(pathOf('--confdir /a/ --backend etcd --prefix p/ --node b:2')).toBe(path);
    expect(pathOf('--confdir /a --onetime --prefix /p')).toBe(path);
    expect(pathOf('--confdir /b --backend etcdv3 --prefix /p')).not.toBe(path);
    expect(pathOf('--confdir /a --backend consul --prefix /p')).not.toBe(path);
    expect(pathOf('--confdir /a --backend etcdv3 --prefix /q')).not.toBe(path);
  });
});

describe('chooseStateDirectory', () => {
  function setUp() {
    const home = mkdtempSync(join(tmpdir(), 'confetd-test-'));
    onTestFinished(() => rmSync(home, { recursive: true }));
    const env = { CONFETD_STATE_HOME: join(home, 'state') };
    const choose = async (args: string, dataDirectory?: string) => {
      const { kind, path } = await chooseStateDirectory(
        flagsOf(args),
        env,
        { wallMs: Date.now },
        dataDirectory,
      );
      return { kind, path };
    };
    return { home, choose };
  }

  it('creates a private default', async () => {
    const { home, choose } = setUp();
    const { kind, path = '' } = await choose(`--backend env --confdir ${home}`);
    expect([kind, dirname(path), statSync(path).mode & 0o777]).toEqual([
      'default',
      join(home, 'state'),
      0o700,
    ]);
  });

  it('creates none for a named directory, a member, `none`, or a missing confdir', async () => {
    const { home, choose } = setUp();
    expect(await choose(`--confdir ${home} --state-dir /s`, '/d')).toEqual({ kind: 'named', path: '/s' });
    expect(await choose(`--confdir ${home}`, '/d')).toEqual({ kind: 'named', path: '/d/render' });
    expect(await choose(`--confdir ${home} --state-dir none`, '/d')).toEqual({ kind: 'none' });
    expect(await choose(`--backend env --confdir ${home}/missing`)).toEqual({ kind: 'unavailable' });
    expect(readdirSync(home)).toEqual([]);
  });

  it("goes on without one that can't be created", async () => {
    const { home, choose } = setUp();
    writeFileSync(join(home, 'state'), '');
    expect(await choose(`--backend env --confdir ${home}`)).toEqual({ kind: 'unavailable' });
  });
});
