import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Child } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import { scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { CONFETD } from '../../support/programs.ts';

export async function ctl(endpoint: string, ...args: string[]): Promise<void> {
  expect(await confetctl(['--endpoints', endpoint, ...args])).toMatchObject({ exitCode: 0 });
}

export function spawn(cwd: string, [program = '', ...args]: readonly string[]): Child {
  const child = new Child(program, args, { cwd });
  onTestFinished(async () => {
    await child.end('SIGKILL');
  });
  return child;
}

/** An etcd, and a host with a file and two hooks. The keys of the second hook never change. */
export async function setUp() {
  const etcd = await startEtcd('--heartbeat-interval', '10', '--election-timeout', '100');
  onTestFinished(() => etcd.stop());
  await ctl(etcd.endpoint, 'put', '/a/v', 'old');
  const cwd = scratch();
  const hook = (key: string) =>
    `[[hook]]\nkeys = ["/${key}"]\ncommand = 'echo "$CONFETD_VALUE:$CONFETD_GAP" >> ${cwd}/${key}.log'\n`;
  writeFiles(cwd, {
    'templates/v.tmpl': '{{getv "/a/v"}}',
    'conf.d/v.toml': `[template]\nsrc = "v.tmpl"\ndest = "${cwd}/v"\nkeys = ["/a"]\n`,
    'conf.d/hooks.toml': `${hook('a')}once = "cluster"\n${hook('b')}`,
  });
  let daemon: Child;
  const start = (args: readonly string[], wrapper: readonly string[] = []): Child => {
    const flags = ['--backend=etcdv3', '--watch', `--confdir=${cwd}`, `--state-dir=${cwd}/state`];
    daemon = spawn(cwd, [...wrapper, ...CONFETD, ...flags, ...args]);
    return daemon;
  };
  const shows = (name: string, text: string, timeoutMs = 20_000) =>
    waitForFile(join(cwd, name), (content) => content.includes(text), {
      timeoutMs,
      what: () => daemon.output,
    });
  return { etcd, cwd, start, shows };
}
