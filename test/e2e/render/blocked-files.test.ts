import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NOTHING_TO_ACCEPT } from '../../support/messages.ts';
import { reasonPattern } from '../../support/reasons.ts';

const NO_KEYS = reasonPattern({ code: 'KeysMissing', kind: 'emptyStore', keys: [] });

const SERVER = 'server 10.0.0.1:80;\n';

/** Creates a host that has a file from an earlier daemon, but has lost its data directory. */
async function wipedHost(
  ...args: readonly string[]
): Promise<{ readonly directory: string; readonly file: () => string }> {
  const directory = scratch();
  writeFiles(directory, {
    'templates/s.tmpl': '{{range gets "/s/*"}}server {{.Value}};{{end}}\n',
    'conf.d/s.toml': `[template]\nsrc = "s.tmpl"\ndest = "${directory}/s.conf"\nkeys = ["/s"]\n`,
  });
  const before = await Daemon.start({ cwd: directory, args: ['--confdir', directory, ...args] });
  expect((await before.confetctl('put', '--wait', '/s/a', '10.0.0.1:80')).code).toBe(0);
  await before.stop();
  rmSync(before.dataDir, { recursive: true });
  const file = () => readFileSync(join(directory, 's.conf'), 'utf8');
  expect(file()).toBe(SERVER);
  return { directory, file };
}

test('a host that lost its data directory blocks its files, reports that everywhere, and resumes with the first key', async () => {
  const { directory, file } = await wipedHost('--', 'sleep', '600');
  const command = ['--', 'sh', '-c', `echo started > ${directory}/started; exec sleep 600`];
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory, ...command] });
  // A supervised command starts with the file of its last run.
  await waitForFile(join(directory, 'started'), (text) => text !== '');
  expect(file()).toBe(SERVER);
  const { stdout: status } = await daemon.confetctl('status', '--local', '-w', 'json');
  expect(JSON.parse(status).resources).toMatchObject([
    {
      state: 'blocked',
      reason: {
        code: 'KeysMissing',
        steps: [{ command: `confetctl accept ${directory}/s.conf` }, { command: null }, { command: null }],
      },
    },
  ]);
  const ready = await fetch(`${daemon.url}/readyz/render`);
  expect([ready.status, await ready.text()]).toEqual([
    503,
    expect.stringContaining('\tblocked\tKeysMissing'),
  ]);

  const near = await daemon.confetctl('del', '--wait', '/s/a');
  expect(near).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(`s\\.conf: blocked: ${NO_KEYS.source}`),
  });
  const far = await daemon.confetctl('put', '--wait', '/other', 'x');
  expect(far).toMatchObject({
    code: 0,
    stderr: expect.not.stringContaining('s.conf'),
  });
  expect(file()).toBe(SERVER);

  expect((await daemon.confetctl('put', '--wait', '/s/a', '10.0.0.2:80')).code).toBe(0);
  expect(file()).toBe('server 10.0.0.2:80;\n');
  // The file now comes from this store, so deleting keys removes them from the file.
  expect((await daemon.confetctl('put', '--wait', '/other', 'y')).stderr).toBe(
    'note: no file or hook on this host reads "/other"\n',
  );
  await daemon.confetctl('del', '--prefix', '/s');
  await eventually(() => expect(file()).toBe('\n'));
  await eventually(() =>
    expect(daemon.process.output).toMatch(reasonPattern({ code: 'KeysDeleted', keys: ['/s'] })),
  );
  await daemon.stop();
});

test('accept --all and --accept-source release the blocked files', async () => {
  const { directory, file } = await wipedHost();
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  await eventually(() => expect(daemon.process.output).toMatch(NO_KEYS));
  expect((await daemon.confetctl('accept', '--all')).stdout).toMatch(
    new RegExp(`accepted:\\s+${directory}/s.conf\n`),
  );
  expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
  expect(file()).toBe('\n');
  expect((await daemon.confetctl('accept', '--all')).stdout).toContain(`${NOTHING_TO_ACCEPT}\n`);
  expect(await daemon.confetctl('accept', `${directory}/s.conf`)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`${NOTHING_TO_ACCEPT}\n`),
  });
  await daemon.stop();

  const other = await wipedHost();
  const accepting = ['--confdir', other.directory, '--accept-source'];
  const again = await Daemon.start({ cwd: other.directory, args: accepting });
  await eventually(() => expect(other.file()).toBe('\n'));
  await again.stop();
});
