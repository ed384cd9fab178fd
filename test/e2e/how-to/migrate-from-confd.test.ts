import { expect, onTestFinished, test } from 'vitest';
import { Daemon, writeFiles } from '../../support/daemon.ts';
import { Reader } from './reader.ts';

test('the comparison finds no difference from the file that confd has written', async () => {
  const reader = await Reader.open('migrate-from-confd');
  const { directory } = reader;
  writeFiles(directory, {
    'confd/conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${directory}/app.conf"\nkeys = ["/app"]\n`,
    'confd/templates/app.tmpl': 'port = {{getv "/app/port"}}\n',
    'app.conf': 'port = 80\n',
  });
  const store = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await store.stop();
  });
  await store.confetctl('put', '/production/app/port', '80');

  for (const label of ['validate', 'compare']) {
    const command = reader.block(label).replace('/etc', directory).replace('10.0.0.1:2379', store.endpoint);
    const { code, stdout } = await reader.run(`exec 2>&1\n${command}`);
    reader.expectOutput(label, stdout.replaceAll(directory, '/etc'));
    expect(code).toBe(0);
  }
});
