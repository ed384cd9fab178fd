import { renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Rpc } from '../../compat/etcd/rpc.ts';
import { confdir, confetd, daemonIn, KEYS_LOST, rendered } from '../../support/confd-directory.ts';
import { runConfetctl } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { peer } from '../../support/peers.ts';
import { reasonText } from '../../support/reasons.ts';
import { startRedis } from '../../support/redis.ts';

describe("a source that comes back empty doesn't empty a file", { timeout: 90_000 }, () => {
  test
    .skipIf(peer('redis-server') === undefined)
    .for([{ flags: [] }, { flags: ['-watch=false', '-interval=1'] }])(
    'redis $flags, but a deletion does',
    async ({ flags }) => {
      const server = await startRedis();
      onTestFinished(() => server.stop());
      await server.put('/app/a', '1');
      const directory = confdir();
      const daemon = daemonIn(directory, ['redis', '-n', server.node, '-retry-max-delay=200ms', ...flags]);
      await daemon.renders('a=1 \n');
      await server.kill();
      await server.restart();
      await daemon.printed(KEYS_LOST);
      expect(rendered(directory)).toBe('a=1 \n');
      await server.put('/app/b', '2');
      await daemon.renders('b=2 \n');
      await server.delete('/app/b');
      await daemon.renders('\n');
    },
  );

  test.each([
    ['is truncated', truncateSync, []],
    ['vanishes', rmSync, []],
    ['vanishes and is polled', rmSync, ['-watch=false', '-interval=1']],
  ])('a key file that %s, but an edit does', async (_what, lose, flags) => {
    const directory = confdir('', { 'keys/app.yaml': 'app: {a: 1}', 'keys/other.yaml': 'other: 1' });
    const path = join(directory, 'keys/app.yaml');
    const replace = (text: string): void => {
      writeFileSync(join(directory, 'new'), text);
      renameSync(join(directory, 'new'), path);
    };
    const daemon = daemonIn(directory, ['file', '-file', 'keys', ...flags]);
    await daemon.renders('a=1 \n');
    lose(path);
    await daemon.printed(KEYS_LOST);
    expect(rendered(directory)).toBe('a=1 \n');
    replace('app: {}');
    await daemon.renders('\n');
    replace('app: {b: 2}');
    await daemon.renders('b=2 \n');
    replace('app: {}');
    await daemon.renders('\n');
  });

  test('after a restart of confetd, and in a one-shot with a state directory, until that is accepted', async () => {
    const directory = confdir('', { 'keys.yaml': 'app: {a: 1}' });
    const source = ['file', '-file', 'keys.yaml'];
    const once = (...flags: string[]) =>
      confetd(directory, [...source, '-onetime', '-state-dir=state', ...flags]);
    await once();
    truncateSync(join(directory, 'keys.yaml'));
    expect(await once()).toMatchObject({ code: 1, stderr: expect.stringMatching(KEYS_LOST) });
    const daemon = daemonIn(directory, source);
    await daemon.printed(KEYS_LOST);
    await daemon.end('SIGTERM');
    expect(rendered(directory)).toBe('a=1 \n');
    expect((await once('-accept-source')).code).toBe(0);
    expect(rendered(directory)).toBe('\n');
  });

  test('a one-shot applies a list that was emptied, but not a blank file', async () => {
    const directory = confdir('', { 'keys.yaml': 'app: {a: 1}', 'other.yaml': 'x: 1' });
    const once = async (keys: string, ...flags: string[]) => {
      writeFileSync(join(directory, 'keys.yaml'), keys);
      const { code } = await confetd(directory, [
        'file',
        '-file',
        'keys.yaml',
        '-onetime',
        '-state-dir=state',
        ...flags,
      ]);
      return [code, rendered(directory)];
    };
    await once('app: {a: 1}', '-file', 'other.yaml');
    expect(await once('', '-file', 'other.yaml')).toEqual([1, 'a=1 \n']);
    expect(await once('# generated', '-file', 'other.yaml')).toEqual([1, 'a=1 \n']);
    await once('app: {a: 2}');
    for (const blank of ['app:', '{app: , other: []}']) expect(await once(blank)).toEqual([1, 'a=2 \n']);
    for (const empty of ['app: []', '{}']) {
      expect(await once(empty)).toEqual([0, '\n']);
      await once('app: {a: 2}');
    }
    expect(await once('{app: [], unread: 1}')).toEqual([0, '\n']);
  });

  test('one blank file among several, but only if an entry of `keys` has lost all its keys', async () => {
    const directory = confdir('', {
      'templates/app.tmpl': '{{range gets "/*/*"}}{{base .Key}} {{end}}',
      'conf.d/app.toml': '[template]\nsrc = "app.tmpl"\ndest = "app.out"\nkeys = ["/web", "/api"]\n',
      'keys/web.yaml': 'web: {w: 1}',
    });
    const source = ['file', '-file', 'keys'];
    const once = async (name: string, keys: string, ...flags: string[]) => {
      writeFileSync(join(directory, 'keys', name), keys);
      const { code } = await confetd(directory, [...source, '-onetime', '-state-dir=state', ...flags]);
      return [code, rendered(directory)];
    };
    await once('api.yaml', 'api: {a: 1}');
    expect(await once('api.yaml', '')).toEqual([1, 'a w ']);
    expect(await once('api.yaml', 'api:')).toEqual([1, 'a w ']);
    expect(await once('api.yaml', '', '-accept-source')).toEqual([0, 'w ']);
    expect(await once('web.yaml', 'web: {x: 1}')).toEqual([0, 'x ']);
    await once('api.yaml', 'api: {a: 1}');
    expect(await once('api.yaml', 'api: []')).toEqual([0, 'x ']);

    const api = join(directory, 'keys/api.yaml');
    writeFileSync(api, 'api: {b: 1}');
    const daemon = daemonIn(directory, source);
    await daemon.renders('b x ');
    truncateSync(api);
    await daemon.printed(KEYS_LOST);
    expect(rendered(directory)).toBe('b x ');
    rmSync(api);
    await daemon.renders('x ');
  });

  test.skipIf(peer('etcd') === undefined)(
    'etcdv3 with the same ID and a higher revision, but a deletion in its history does',
    async () => {
      const etcd = await startEtcd();
      onTestFinished(() => etcd.stop());
      const put = async (...keys: string[]): Promise<void> => {
        const rpc = new Rpc(etcd.endpoint);
        for (const key of keys) await rpc.put(key, '1');
        rpc.close();
      };
      const directory = confdir();
      const once = (...flags: string[]) =>
        confetd(directory, ['etcdv3', '-n', etcd.endpoint, '-onetime', '-state-dir=state', ...flags]);
      await put('/app/a');
      await once();
      await etcd.restart({ token: 'first' });
      await put('/x', '/y', '/z');
      const lostData = reasonText({ code: 'SourceChanged', kind: 'lostRevision' });
      expect(await once()).toMatchObject({ code: 1, stderr: expect.stringContaining(lostData) });
      await put('/app/b');
      await once('-accept-source');
      expect(rendered(directory)).toBe('b=1 \n');
      await runConfetctl(['--endpoints', etcd.endpoint, 'del', '/app/b']);
      expect((await once()).code).toBe(0);
      expect(rendered(directory)).toBe('\n');
    },
  );
});
