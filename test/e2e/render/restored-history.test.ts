import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, runConfetctl, scratch, writeFiles } from '../../support/daemon.ts';
import { reasonText } from '../../support/reasons.ts';

/** The defaults of `snapshot restore`. */
const advertise = { client: 'http://localhost:2379', peer: 'http://localhost:2380' };

test("files and hooks are blocked after a restore, even if the store's revision soon exceeds the old one", async () => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/s.tmpl': '{{getv "/s"}}\n',
    'conf.d/s.toml': `[template]\nsrc = "s.tmpl"\ndest = "${directory}/s.conf"\nkeys = ["/s"]\n`,
    'templates/site.tmpl': 'site\n',
    'conf.d/site.toml': `[template]\nsrc = "site.tmpl"\ndest = "${directory}/site-{{name}}"\nfor_each = "/sites/*"\n`,
    'conf.d/h.toml': `[[hook]]\nkeys = ["/s"]\ncommand = 'echo "run:$CONFETD_GAP" >> ${directory}/runs'\n`,
  });
  const runs = (): string => readFileSync(join(directory, 'runs'), 'utf8');
  const site = join(directory, 'site-a');
  const file = (): string => readFileSync(join(directory, 's.conf'), 'utf8');
  const daemon = await Daemon.start({ cwd: directory, advertise, args: ['--confdir', directory] });
  const snapshot = join(directory, 'snapshot.db');
  await daemon.confetctl('put', '--wait', '/s', 'old');
  await daemon.confetctl('put', '--wait', '/sites/a/name', 'a');
  expect(existsSync(site)).toBe(true);
  expect(await daemon.confetctl('snapshot', 'save', snapshot)).toMatchObject({ code: 0 });
  expect(await daemon.confetctl('put', '--wait', '/s', 'new')).toMatchObject({ code: 0 });
  await daemon.confetctl('del', '--wait', '/sites/a/name');
  const clusterId = async (from: Daemon): Promise<unknown> =>
    JSON.parse((await from.confetctl('get', 'x', '-w', 'json')).stdout).header.cluster_id;
  const before = await clusterId(daemon);
  await daemon.stop();

  renameSync(join(daemon.dataDir, 'member'), join(directory, 'member.old'));
  expect(await runConfetctl(['snapshot', 'restore', snapshot, '--data-dir', daemon.dataDir])).toMatchObject({
    code: 0,
  });

  // Make more changes than the restore has lost, before the renderer sees the files.
  const writer = await Daemon.start({ dataDir: daemon.dataDir, advertise, args: ['--no-render'] });
  for (const value of ['1', '2', '3']) await writer.confetctl('put', '/other', value);
  expect(await clusterId(writer)).toBe(before);
  await writer.stop();

  await daemon.restart();
  const reason = reasonText({ code: 'SourceChanged', kind: 'restored' });
  await eventually(() => expect(daemon.process.output).toContain(reason));
  for (const command of [
    ['wait', '--local'],
    ['status', '--local'],
    ['accept', 'h#1'],
    ['put', '--wait', '/sites/a/name', 'b'],
  ]) {
    const { code, stdout, stderr } = await daemon.confetctl(...command);
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('confetctl accept --all')]);
  }
  expect([file(), existsSync(site), runs()]).toEqual(['new\n', false, 'run:\nrun:\n']);
  await daemon.confetctl('accept', '--all');
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  expect([file(), existsSync(site), runs()]).toEqual(['old\n', true, 'run:\nrun:\nrun:replaced\n']);
  await daemon.stop();
});
