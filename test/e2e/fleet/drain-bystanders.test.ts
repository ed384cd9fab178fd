// Files and hooks that have nothing to do with a server's traffic don't fail its drain.
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Backend, Balancer } from './balancers.ts';

const server = (address: string): string => JSON.stringify({ address, off: false });

/** Beside the load balancer's file, the host has a service without servers, a hook that fails, and one that hangs. */
async function createHost(name: Balancer['name']): Promise<Balancer> {
  const balancer = await Balancer.create(name);
  const { directory } = balancer;
  writeFiles(directory, {
    'conf.d/empty.toml': `[template]\nsrc = "empty.hbs"\ndest = "${directory}/empty"\nmin_entries = 1\nreload_cmd = "true"\n`,
    'templates/empty.hbs': '{{#each (gets "/empty/*")}}{{value}}{{/each}}',
    'conf.d/failing.toml': '[[hook]]\nkeys = ["/web/b"]\ncommand = "echo private; false"\n',
    'conf.d/hanging.toml':
      '[[hook]]\nkeys = ["/web/b"]\ncommand = "while test -e /proc/$PPID; do sleep 1; done"\n',
  });
  return balancer;
}

describe.skipIf(!peers('nginx', 'haproxy'))('a blocked file and stuck hooks are warnings in drains', () => {
  test.each(['one host', 'a fleet'])('on %s', { timeout: 120_000 }, async (where) => {
    const first = await createHost('nginx');
    const others = where === 'a fleet' ? [await createHost('haproxy')] : [];
    const daemon = await Daemon.start({ cwd: first.directory, args: ['--confdir', first.directory] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    for (const { name, directory } of others) {
      const flags = ['--name', name, '--confdir', directory, '--state-dir', join(directory, 'state')];
      const host = spawnConfetd(['--backend=etcdv3', `--node=${daemon.url}`, '--watch', ...flags], {
        cwd: directory,
      });
      onTestFinished(async () => {
        await host.end('SIGKILL');
      });
      await eventually(async () => expect((await daemon.confetctl('status')).stdout).toContain(name));
    }
    const begin = (...args: string[]) => new RunningCommand(['--endpoints', daemon.endpoint, ...args]);
    const succeed = async (args: string[], list?: object): Promise<string> => {
      const command = begin(...args, '--timeout=20s');
      if (list !== undefined) command.write(`${JSON.stringify(list)}\n`);
      command.end();
      const { exitCode, stderr } = await command.result;
      expect(exitCode, stderr).toBe(0);
      return stderr;
    };
    const [{ address: a }, { address: b }] = [await Backend.start(), await Backend.start()];
    await succeed(['put', '--wait', '/web/a', server(a)]);
    for (const balancer of [first, ...others]) await balancer.start();

    const apply = ['apply', '-', '--prefix=/web/', '--prune', '--drain'];
    const both = { '/web/a': server(a), '/web/b': server(b) };
    await succeed(apply, both);
    expect(await daemon.confetctl('wait', `--drain=${b}`)).toMatchObject({ code: 1 });
    for (const args of [
      ['del', '--drain', '/web/b'],
      ['wait', `--drain=${b}`],
    ]) {
      const warnings = await succeed([...args, '--strict']);
      for (const name of ['failing', 'hanging']) expect(warnings).toContain(name);
      // The blocked file neither reads the change nor belongs to a load balancer.
      expect(warnings.includes('empty')).toBe(args[0] === 'wait');
      // Other users can read the answers that travel through the store.
      if (where === 'a fleet') expect(warnings).not.toContain('private');
    }

    const register = begin('register', '/web/b', server(b), `--drain-address=${b}`);
    await register.printedOnStderr('registered');
    await succeed(['put', '--wait', '/web/a', server(a)]);
    register.signal('SIGTERM');
    expect((await register.result).stderr).toContain('/web/b: drained');

    const listSync = begin(...apply, '--follow');
    listSync.write(`${JSON.stringify(both)}\n`);
    listSync.end();
    const { stderr } = await listSync.result;
    expect(stderr).toContain('hanging');
    expect(stderr).not.toContain('stored, but');
  });
});

test.skipIf(!peers('nginx'))(
  "a new template that can't be loaded on another host is a warning in a drain",
  { timeout: 120_000 },
  async () => {
    const balancer = await Balancer.create('nginx');
    const daemon = await Daemon.start({ cwd: balancer.directory, args: ['--confdir', balancer.directory] });
    const cwd = scratch();
    writeFiles(cwd, {
      'conf.d/new.toml': '[template]\nsrc = "new.hbs"\ndest = "new.conf"\n',
      'templates/new.hbs': '{{#if shop}}',
    });
    const source = ['--backend=etcdv3', `--node=${daemon.url}`, '--watch'];
    const app = spawnConfetd([...source, '--name', 'app', '--confdir', cwd], { cwd });
    onTestFinished(async () => {
      await app.end('SIGKILL');
      await daemon.stop();
    });
    await eventually(async () => expect((await daemon.confetctl('status')).stdout).toContain('new.conf'));
    for (const key of ['/web/a', '/web/b']) {
      const { address } = await Backend.start();
      expect(await daemon.confetctl('put', '--wait', key, server(address))).toMatchObject({ code: 0 });
    }
    await balancer.start();
    expect(await daemon.confetctl('del', '--drain', '--strict', '/web/b')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('new.hbs:1'),
    });
  },
);
