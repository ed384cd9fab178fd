// What real stores reveal about a deletion, and what a hook gets when they lose their keys.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { startEtcdProgram } from '../../support/etcd.ts';
import { startConsul } from '../../support/hashicorp.ts';
import { HOOK_BLOCKED } from '../../support/messages.ts';
import { etcdWithV2, hashicorp, peer } from '../../support/peers.ts';
import { startRedis } from '../../support/redis.ts';

/** Starts a daemon with a hook on /app. */
async function hookOn(...args: readonly string[]) {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/h.toml': `[[hook]]\nkeys = ["/app"]\ncommand = "cat >> ${cwd}/log"\n`,
    'templates/.keep': '',
    log: '',
  });
  const daemon = spawnConfetd([...args, '--watch', '--confdir', cwd, '--state-dir', 'state'], { cwd });
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
  });
  await waitForFile(join(cwd, 'state/hooks.json'), (text) => text.includes('checkpoint'));
  const events = () =>
    readFileSync(join(cwd, 'log'), 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line))
      .map(({ type, change = type, key }) => `${change} ${key}`);
  const expected: string[] = [];
  return {
    events,
    isBlocked: () => daemon.printed(HOOK_BLOCKED),
    /** Waits until these are the only new events. */
    gets: (...next: readonly string[]) => {
      expected.push(...next);
      return eventually(async () => expect(events()).toEqual(expected));
    },
  };
}

test.skipIf(peer('redis-server') === undefined)(
  'Redis tells expiry from deletion, and may restart empty',
  async () => {
    const redis = await startRedis();
    onTestFinished(() => redis.stop());
    for (const name of 'abcd') await redis.put(`/app/${name}`, 'v');
    const hook = await hookOn('--backend', `redis=${redis.node}`);
    await redis.delete('/app/a');
    await hook.gets('deleted /app/a');
    await redis.command('PEXPIRE', '/app/b', '1');
    await hook.gets('expired /app/b');
    await redis.kill();
    await redis.restart();
    await hook.isBlocked();
    // The first new key releases the hook, which never gets the deletions of /app/c and /app/d.
    for (const name of 'efg') {
      await redis.put(`/app/${name}`, 'v');
      await hook.gets(`created /app/${name}`);
    }
    await redis.command(
      'EVAL',
      "for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('PEXPIRE', key, 1) end",
      '0',
    );
    await eventually(() =>
      expect(hook.events().slice(5).sort()).toEqual(['e', 'f', 'g'].map((name) => `expired /app/${name}`)),
    );
  },
);

test.skipIf(hashicorp('consul') === undefined)(
  "Consul doesn't say why the key of a session is gone",
  async () => {
    const consul = await startConsul(hashicorp('consul') ?? '');
    onTestFinished(async () => {
      await consul.stop();
    });
    // A session belongs to a node, which registers itself a moment after the start.
    const { ID } = await eventually(() =>
      consul.call<{ ID: string }>('PUT', 'session/create', { Behavior: 'delete', NodeChecks: [] }),
    );
    await consul.call('PUT', 'kv/app/a', 'v');
    await consul.call('PUT', `kv/app/b?acquire=${ID}`, 'v');
    await consul.call('PUT', `kv/app/c?acquire=${ID}`, 'v');
    const hook = await hookOn('--backend', `consul=${consul.url}`, '--auth-token', 'root');
    await consul.call('DELETE', 'kv/app/a');
    await hook.gets('deleted /app/a');
    await consul.call('PUT', `session/destroy/${ID}`);
    await hook.gets('delete /app/b', 'delete /app/c');
  },
  60_000,
);

test.skipIf(etcdWithV2() === undefined)("etcd's v2 API tells expiry from deletion", async () => {
  const etcd = await startEtcdProgram(etcdWithV2() ?? '', '--enable-v2');
  onTestFinished(() => etcd.stop());
  const call = async (method: string, path: string) =>
    (await fetch(`http://${etcd.endpoint}/v2/keys/app/${path}`, { method })).text();
  for (const name of 'ab') await call('PUT', `${name}?value=v`);
  const hook = await hookOn('--backend', `etcd=${etcd.endpoint}`);
  await call('DELETE', 'a');
  await hook.gets('deleted /app/a');
  await call('PUT', 'b?refresh=true&prevExist=true&ttl=1');
  await hook.gets('expired /app/b');
  // The watch reports only the first of these expiries, and the others must not look like a loss.
  await Promise.all('cdefgh'.split('').map((name) => call('PUT', `${name}?value=v&ttl=3`)));
  await eventually(() =>
    expect(hook.events().filter((event) => /^(expired|delete) \/app\/[c-h]/.test(event))).toHaveLength(6),
  );
});

test.skipIf(peer('etcd') === undefined)("etcd's v3 API doesn't say why a leased key is gone", async () => {
  const etcd = await startEtcdProgram(peer('etcd') ?? '');
  onTestFinished(() => etcd.stop());
  const ctl = (...args: readonly string[]) => confetctl(['--endpoints', etcd.endpoint, ...args]);
  await ctl('put', '/app/a', 'v');
  await ctl('put', '/app/b', 'v', '--ttl', '600');
  const hook = await hookOn('--backend', `etcdv3=${etcd.endpoint}`);
  for (const name of 'ab') await ctl('del', `/app/${name}`);
  await hook.gets('deleted /app/a', 'delete /app/b');
});
