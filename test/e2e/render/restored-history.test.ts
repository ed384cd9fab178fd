import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, runConfetctl, scratch, writeFiles } from '../../support/daemon.js';
import { reasonText } from '../../support/reasons.js';

/** The defaults of `snapshot restore`. */
const advertise = { client: 'http://localhost:2379', peer: 'http://localhost:2380' };

test('files are blocked after a restore, even if the store’s revision soon exceeds the old one', async () => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/s.tmpl': '{{getv "/s"}}\n',
    'conf.d/s.toml': `[template]\nsrc = "s.tmpl"\ndest = "${directory}/s.conf"\nkeys = ["/s"]\n`,
  });
  const file = (): string => readFileSync(join(directory, 's.conf'), 'utf8');
  const daemon = await Daemon.start({ cwd: directory, advertise, args: ['--confdir', directory] });
  const snapshot = join(directory, 'snapshot.db');
  await daemon.confetctl('put', '--wait', '/s', 'old');
  expect(await daemon.confetctl('snapshot', 'save', snapshot)).toMatchObject({ code: 0 });
  expect(await daemon.confetctl('put', '--wait', '/s', 'new')).toMatchObject({ code: 0 });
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
  const reason = reasonText({ code: 'SourceChanged', kind: 'restored', revision: 3 });
  await eventually(() => expect(daemon.process.output).toContain(reason));
  expect(file()).toBe('new\n');
  await daemon.confetctl('accept', '--all');
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  expect(file()).toBe('old\n');
  await daemon.stop();
});
