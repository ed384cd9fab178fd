import { describe, expect, test } from 'vitest';
import { peer } from '../../support/peers.ts';
import { serviceOf, site, startSites } from './nginx-sites.ts';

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

/** Two resources without `keys`: a fragment whose key /new/a is missing, and a list of servers. */
const withoutKeys = (directory: string) => ({
  'templates/new.tmpl': site('new', '{{getv "/new/a"}}{{getv "/new/b"}}'),
  'templates/web.tmpl':
    '{{range gets "/web/*"}}location /{{base .Key}} { proxy_pass http://{{.Value}}; }{{end}}',
  ...Object.fromEntries(
    ['new', 'web'].map((name) => [
      `conf.d/${name}.toml`,
      `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.site"\n${serviceOf(directory)}\n`,
    ]),
  ),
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

  test('is checked, waited for and drained beside a failed or paused file without `keys`', async () => {
    const { daemon, dest } = await startSites({ files: withoutKeys });
    const run = (line: string) => daemon.confetctl(...line.split(' '));
    const codes = async (...lines: readonly string[]) => {
      const found = [];
      for (const line of lines) found.push((await run(line)).code);
      return found;
    };
    const deployment = ['put --check --wait --strict /web/x 127.0.0.1:1', 'del --drain /web/x'];
    expect(await codes(...deployment, 'put --check /new/a 1', 'wait')).toEqual([0, 0, 1, 1]);

    expect((await run('put --wait /web/x 127.0.0.1:1')).stderr).toBe('');
    expect((await run('del --drain /web/x')).stderr).toContain('new.site');

    const doubt = expect.stringMatching(
      /reads "\/new\/b", except perhaps \S*new\.site, which can't be rendered/,
    );
    expect(await run('put --check --strict /new/b 1')).toMatchObject({ code: 1, stdout: doubt });
    expect(await run('put --wait /new/b 1')).toMatchObject({ code: 0, stderr: doubt });
    expect(await codes('put --wait /new/a 1', `pause ${dest('new')}`, 'put --wait /new/b 2')).toEqual([
      0, 0, 1,
    ]);
    expect(await codes(...deployment)).toEqual([0, 0]);

    await codes('put --wait /web/x 127.0.0.1:1', `pause ${dest('web')}`);
    expect(await codes('del --drain /web/x')).toEqual([1]);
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
