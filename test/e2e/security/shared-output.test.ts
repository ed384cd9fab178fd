import { expect, onTestFinished, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { checkFailed } from '../../support/reasons.ts';

test('no method shows a user the output of a command that also reads a file of others', async () => {
  const cwd = scratch();
  const resource = (name: string, reload: string) =>
    `[[template]]\nsrc = "value"\ndest = "${name}.out"\nprefix = "/${name}"\nkeys = ["/"]\nreload_cmd = "${reload}"\n` +
    `check_cmd = "! grep bad {{.src}} || ! cat ${cwd}/b.out"\n`;
  writeFiles(cwd, {
    'templates/value': '{{getv "/value" ""}}\n',
    'conf.d/all.toml': resource('a', 'true') + resource('b', 'true') + resource('alone', ':'),
  });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  for (const command of [
    'put --wait /b/value hunter2',
    'user add root:r',
    'user grant-role root root',
    'user add ann:a',
    'role add app',
    'user grant-role ann app',
    'role grant-permission app readwrite --prefix /a',
    'role grant-permission app read --prefix /_confetd/',
    'auth enable',
  ])
    expect((await daemon.confetctl(...command.split(' '))).code).toBe(0);
  const as = async (user: string, command: string) => {
    const { stdout, stderr } = await daemon.confetctl('--user', user, ...command.split(' '));
    return stdout + stderr;
  };
  const refusal = await as('ann:a', 'put --wait /a/value bad');
  expect(refusal).toMatch(/nothing was stored.*check failed.*\[redacted: root on its host/s);
  expect(refusal).not.toContain('hunter2');
  for (const command of [
    'put --wait --check=false /a/value bad',
    'status --local',
    `why --local ${cwd}/a.out -w json`,
  ]) {
    const shown = await as('ann:a', command);
    expect(shown).toMatch(/check failed:\s+\[redacted, because it may quote a file that is hidden/);
    expect(shown).not.toContain('hunter2');
  }
  expect(await as('ann:a', 'put --check /a/value bad2')).not.toContain('hunter2');
  expect(await as('root:r', 'status --local')).toContain('hunter2');
  // Nothing in conf.d says that this command reads another file.
  expect(await as('ann:a', 'put --wait /alone/value bad')).toContain(checkFailed());
});
