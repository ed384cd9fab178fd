import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { startVault } from '../../support/hashicorp.ts';
import { hashicorp } from '../../support/peers.ts';

const VAULT = hashicorp('vault');

/** Starts a daemon with a layer beside its store. Its checks and its hook are slow, so that a wait that ends early is noticed. */
async function start(layer = ['--backend', 'command=sh keys.sh']) {
  const cwd = scratch();
  const resource = (name: string): string =>
    `[template]\nmode = "0600"\nsrc = "${name}.tmpl"\ndest = "${cwd}/${name}.out"\nkeys = ["/secret"]\ncheck_cmd = "sleep 0.1; ! grep -q bad {{.src}}"\n`;
  const change = (value: string): void =>
    writeFiles(cwd, { 'keys.json': JSON.stringify({ '/secret/app/a': value }), input: value });
  change('0');
  writeFiles(cwd, {
    'keys.sh': 'echo >> reads; cat keys.json',
    'conf.d/key.toml': resource('key'),
    'conf.d/file.toml': resource('file'),
    'conf.d/hook.toml': `[[hook]]\nkeys = ["/secret"]\ncommand = "sleep 0.4; cd ${cwd}; test ! -e broken && cp input hook.out"\n`,
    'templates/key.tmpl': '{{getv "/secret/app/a"}}',
    'templates/file.tmpl': `{{file "${cwd}/input"}}`,
  });
  const daemon = await Daemon.start({
    cwd,
    env: { VAULT_TOKEN: 'root' },
    args: ['--confdir', cwd, '--backend', 'embedded', ...layer],
  });
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0, stderr: '' });
  const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  const outputs = (): string[] => ['key.out', 'file.out', 'hook.out'].map(read);
  return { cwd, daemon, change, read, outputs };
}

test('waits, retries and SIGHUP read a command and a file again, but the wait of a put does not', async () => {
  const { daemon, change, read, outputs } = await start();
  for (const command of ['wait --local --strict', 'wait --local 1', 'wait --strict', 'wait 1']) {
    change(command);
    expect(await daemon.confetctl(...command.split(' '))).toMatchObject({ code: 0 });
    expect(outputs()).toEqual([command, command, command]);
  }
  for (const command of ['retry', 'retry key', 'retry --hosts *', 'SIGHUP']) {
    change(command);
    if (command === 'SIGHUP') daemon.process.signal(command);
    else expect(await daemon.confetctl(...command.split(' '))).toMatchObject({ code: 0 });
    await eventually(() => expect(outputs()).toEqual([command, command, command]));
  }
  const reads = read('reads');
  change('unread');
  expect(await daemon.confetctl('put', '/secret/b', '1', '--wait')).toMatchObject({ code: 0 });
  expect([read('reads'), read('file.out')]).toEqual([reads, 'SIGHUP']);
  await daemon.stop();
});

test.each(['--local', '--hosts=*'])(
  'wait %s fails until the inputs can be read and applied',
  async (scope) => {
    const { cwd, daemon, change, outputs } = await start();
    const faults = [
      () => rmSync(join(cwd, 'keys.json')),
      () => rmSync(join(cwd, 'input')),
      () => writeFiles(cwd, { input: 'bad' }),
      () => writeFiles(cwd, { broken: '', 'keys.json': '{"/secret/app/a": "x"}' }),
    ];
    for (const [index, fault] of faults.entries()) {
      fault();
      const failed = await daemon.confetctl('wait', scope, '--timeout=1s', '--command-timeout=2s');
      expect(failed, String(fault)).toMatchObject({ code: 1 });
      const value = `good ${index}`;
      rmSync(join(cwd, 'broken'), { force: true });
      change(value);
      const repaired = await daemon.confetctl('wait', scope);
      expect(repaired.code, repaired.stderr).toBe(0);
      expect(outputs()).toEqual([value, value, value]);
    }
    await daemon.stop();
  },
);

test.skipIf(VAULT === undefined)('a wait reads Vault again', async () => {
  const vault = await startVault(VAULT ?? '');
  const put = (a: string) => vault.call('POST', 'secret/data/app', { data: { a } });
  await put('0');
  const { daemon, read } = await start(['--backend', `vault=${vault.url}`, '--auth-type=token']);
  for (const scope of ['--local', '--hosts=*']) {
    await put(scope);
    expect(await daemon.confetctl('wait', scope)).toMatchObject({ code: 0 });
    expect(read('key.out')).toBe(scope);
  }
  await vault.stop();
  expect(await daemon.confetctl('wait', '--timeout=1s')).toMatchObject({ code: 1 });
  await daemon.stop();
});
