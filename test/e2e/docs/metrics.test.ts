import { expect, onTestFinished, test } from 'vitest';
import { metricDefinitions } from '../../../docs/generator/metrics.ts';
import { claimPort, Daemon, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { scrape } from '../../support/metrics.ts';

test('docs/reference/metrics.md lists exactly the metrics that a member and a proxy serve', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'snapshots/.keep': '',
    'templates/a': '',
    'conf.d/a.toml': '[template]\nsrc = "a"\ndest = "a"\n',
  });
  const member = await Daemon.start({ cwd, args: ['--confdir', '.', '--snapshot-dir', 'snapshots'] });
  onTestFinished(async () => {
    await member.stop();
  });
  const endpoint = `127.0.0.1:${await claimPort()}`;
  const proxy = spawnConfetd([
    ...['--proxy', 'on', '--initial-cluster', `a=http://127.0.0.1:${member.peerPort}`, '--no-render'],
    ...['--data-dir', scratch(), '--listen-client-urls', `http://${endpoint}`],
  ]);
  onTestFinished(async () => {
    await proxy.end('SIGTERM');
  });
  const ofProxy = await eventually(() => scrape(endpoint), { what: () => proxy.output });
  const served = [...(await scrape(member.endpoint)).types, ...ofProxy.types];
  expect(new Map(served.filter(([name]) => !/^(process|nodejs)_/.test(name)))).toEqual(
    new Map(metricDefinitions().map(({ name, type }) => [name, type])),
  );
});
