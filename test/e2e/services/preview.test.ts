import { describe, expect, test } from 'vitest';
import { eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { site, siteFiles, startSites } from './nginx-sites.ts';

describe.skipIf(peer('nginx') === undefined)('render --diff with the state directory of a daemon', () => {
  test('accepts, as the daemon does, a template that has become constant text', async () => {
    const sites = await startSites({ args: ['--state-dir', 'state'] });
    const { daemon, directory } = sites;
    const edit = { 'templates/a.site.tmpl': site('a', 'maintenance') };
    const checkout = scratch();
    writeFiles(checkout, { ...siteFiles(directory, 'a'), ...edit });
    const { stdout } = await runConfetd(
      [
        'render',
        '--diff',
        '--reveal',
        '--confdir',
        checkout,
        '--state-dir',
        'state',
        '--node',
        daemon.endpoint,
      ],
      { cwd: directory },
    );
    expect(stdout).toContain(`+${site('a', 'maintenance')}`);

    writeFiles(directory, edit);
    await eventually(async () => expect(await sites.serves('a')).toBe('maintenance'));
    expect((await sites.status('a')).warnings).toEqual([]);
  });
});
