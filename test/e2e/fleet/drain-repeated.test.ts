import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { eachStore } from '../../support/stores.ts';
import { Backend, Balancer } from './balancers.ts';

const server = ({ address }: Backend): string => JSON.stringify({ address, off: false });

test.skipIf(!peers('haproxy')).each(eachStore())(
  'a drain of a named server can be repeated when its key is gone, on $name',
  async (kind) => {
    const store = await kind.start();
    onTestFinished(async () => {
      await store.stop();
    });
    const [a, b, balancer] = [await Backend.start(), await Backend.start(), await Balancer.create('haproxy')];
    const bystander = scratch();
    writeFiles(bystander, {
      'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a.out"\nkeys = ["/other"]\n',
      'templates/a.hbs': 'a',
    });
    await store.confetctl('put', '/web/a', server(a));
    for (const [name, cwd] of Object.entries({ lb: balancer.directory, other: bystander })) {
      const flags = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
      const host = spawnConfetd([...store.backendFlags, ...flags], { cwd });
      onTestFinished(async () => {
        await host.end('SIGKILL');
      });
    }
    await eventually(async () => expect((await store.confetctl('wait')).stdout).toMatch(/lb.*\nother/));
    await balancer.start();
    const request = await a.hold(balancer);
    await store.confetctl('put', '--wait', '/web/b', server(b));
    const del = ['del', `--drain=${a.address}`];
    const drain = async (...args: string[]) => {
      const { stderr, exitCode } = await store.confetctl(...del, ...args);
      return `${stderr}exit ${exitCode}`;
    };

    // The connections decide.
    await store.confetctl('del', '--wait', '/web/a');
    const waiting = new RunningCommand(['--endpoints', store.endpoint, ...del, '--strict', '/web/a']);
    await waiting.printedOnStderr('haproxy has 1 connection');
    a.release();
    expect(await request.result).toBe('done');
    expect(await waiting.result).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining(`note: "/web/a" is already gone, and last held ${a.address}`),
    });
    expect(await drain('--strict', '--prefix', '/web/a')).toMatch(/^note: .*exit 0$/s);

    // A mistake in the key or in the address isn't taken for a repetition.
    expect(await drain('/web/typo')).toMatch(/unverified.*history is empty.*exit 0$/s);
    expect(await drain('--strict', '/web/typo')).toMatch(/unverified \(--strict\).*exit 1$/s);
    for (const addresses of ['127.0.0.1:1', `${a.address},127.0.0.1:1`])
      expect(await store.confetctl('del', `--drain=${addresses}`, '--strict', '/web/a')).toMatchObject({
        exitCode: 1,
        stderr: expect.stringContaining('the drain of 127.0.0.1:1 is unverified'),
      });

    // The routes decide.
    const [lease = ''] = /[0-9a-f]{8,}/.exec((await store.confetctl('lease', 'grant', '600')).stdout) ?? [];
    await store.confetctl('put', '--wait', `--lease=${lease}`, '/web/leased', server(a));
    expect(await drain('/web/a')).toMatch(/may still be in use.*exit 1$/s);
    await store.confetctl('lease', 'revoke', lease);
    expect(await drain('--strict', '/web/leased')).toMatch(/^note: .*exit 0$/s);

    // Only the last value counts.
    await store.confetctl('put', '/web/a', server(b));
    await store.confetctl('del', '/web/a');
    for (const flags of [[], ['--prefix']])
      expect(await drain('--strict', ...flags, '/web/a')).toMatch(/last held something else.*exit 1$/s);

    // A script can tell whether its own command has deleted the key, and what the key held.
    await store.confetctl('put', '--wait', '/web/a', server(a));
    const json = async () =>
      JSON.parse((await store.confetctl(...del, '--prev-kv', '-w', 'json', '/web/a')).stdout);
    expect(await json()).toMatchObject({ deleted: 1, prev_kvs: [{ value: btoa(server(a)) }] });
    const repeated = await json();
    expect([repeated.deleted, repeated.prev_kvs, repeated.unverified]).toEqual([undefined, undefined, []]);

    const { header } = JSON.parse((await store.confetctl('put', '-w', 'json', '/x', '1')).stdout);
    await store.confetctl('compaction', '--physical', String(header.revision));
    expect(await drain('--strict', '/web/a')).toMatch(/may be compacted.*wait --drain=.*exit 1$/s);
  },
);
