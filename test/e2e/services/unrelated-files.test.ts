import { describe, expect, test } from 'vitest';
import { peer } from '../../support/peers.js';
import { serviceOf, site, startSites } from './nginx-sites.js';

/** A [[group]] of the same service, which has nothing to do with `a` and `b`. */
const withGroup = (directory: string) => ({
  'templates/c.tmpl': site('c', 'constant'),
  'conf.d/group.toml': `[[group]]
name = "other"
${serviceOf(directory)}

[[group.template]]
src = "c.tmpl"
dest = "${directory}/c.site"
`,
});

describe.skipIf(peer('nginx') === undefined)('a change of one nginx fragment', () => {
  test('is not blocked by a paused one, although their service has a [[group]]', async () => {
    const sites = await startSites({ files: withGroup });
    expect(await sites.serves('c')).toBe('constant');
    await sites.daemon.confetctl('pause', sites.dest('a'));
    await sites.put('a', '2');
    expect((await sites.put('b', '2')).code).toBe(0);
    expect([await sites.serves('a'), await sites.serves('b')]).toEqual(['1', '2']);
  });

  test('is not rolled back because of a broken one, although their service has a [[group]]', async () => {
    const sites = await startSites({ files: withGroup });
    expect(await sites.serves('c')).toBe('constant');
    expect((await sites.put('a', 'a " mark')).code).toBe(1);
    expect((await sites.put('b', '2')).code).toBe(0);
    expect([await sites.serves('a'), await sites.serves('b')]).toEqual(['1', '2']);
  });

  test('succeeds for put --wait while another file waits for its min_reload_interval', async () => {
    const sites = await startSites({ settings: () => ({ a: 'reload_cmd = "true"' }) });
    await sites.configure('a', 'reload_cmd = "true"\nmin_reload_interval = "10m"');
    await sites.daemon.confetctl('put', '/a', '2');
    expect(await sites.put('b', '2')).toMatchObject({ code: 0, stderr: '' });
    expect(await sites.serves('b')).toBe('2');
    expect(await sites.status('a')).toMatchObject({ state: 'pending', reason: { code: 'RateLimited' } });
  });
});
