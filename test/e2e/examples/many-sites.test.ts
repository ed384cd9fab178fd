import { expect, onTestFinished, test } from 'vitest';
import { peers } from '../../support/peers.ts';
import { Example } from './example.ts';

const installed = peers('nginx', 'jq');
const copy = (): Promise<Example> => Example.copy('many-sites', [8001, 8002, 8080, 8443]);

/** The one-line commands of each job of the workflow. */
function jobsOf(example: Example): { check: string; deploy: string } {
  const [check = 'false', deploy = 'false'] =
    example.read('.github/workflows/sites.yml').match(/(?<=- run: ).*/g) ?? [];
  return { check: check.replace('sudo ', ''), deploy };
}

test.runIf(installed)(
  'sites come, change and go under traffic, and a bad checkout changes nothing',
  async () => {
    const example = await copy();
    const { deploy } = jobsOf(example);
    await example.shows('check');
    const daemon = await example.startDaemon(undefined, ['--template-set', 'prod']);
    onTestFinished(async () => {
      await example.run('kill $(cat nginx.pid)');
    });
    await example.type('start');
    await example.follow('certificate');
    await example.follow('sites');
    await example.shows('both sites');

    const request = (site: string): string => `curl -fsS http://${site}.localhost:${example.port(8080)}/`;
    const traffic = example.run(`until [ -e done ]; do ${request('blog')}; sleep 0.02; done | sort -u`);
    await example.follow('change');
    await example.shows('changed');
    expect(await example.run(example.block('mistake'))).toMatchObject({
      code: 1,
      stdout: example.block('error').replaceAll('…', example.directory),
    });
    expect(await example.run(deploy)).toMatchObject({ code: 1 });
    await example.follow('remove');
    await example.run('touch done');
    expect(await traffic).toMatchObject({ stdout: 'a\nb\n', stderr: '' });
    expect((await example.run(request('wiki'))).stderr).toContain('404');
    expect(await example.run(deploy)).toMatchObject({ code: 0 });

    const renamed = await example.run(`sed -i s/blog:/news:/ sites/blog.yaml; ${deploy}`);
    expect(renamed).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('site-blog.conf would be removed'),
    });

    const keys = await daemon.confetctl('get', '--prefix', '/sites/');
    for (const damage of ['sed -i s/none/missing/ sites/blog.yaml', 'rm sites/*']) {
      expect((await example.run(`${damage}; ${deploy}`)).code, damage).not.toBe(0);
      expect(await daemon.confetctl('get', '--prefix', '/sites/')).toEqual(keys);
    }
  },
);

test.runIf(installed)(
  'the job for pull requests accepts a new certificate, and has nginx check the sites',
  async () => {
    const example = await copy();
    const { check } = jobsOf(example);
    expect(await example.run(`sed -i 's/none/"new"/' sites/blog.yaml; ${check}`)).toMatchObject({ code: 0 });
    // Only nginx finds that an upstream has no server.
    expect(
      await example.run(`sed -i 's/upstreams.*/upstreams: []/' sites/blog.yaml; ${check}`),
    ).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('no servers are inside upstream'),
    });
  },
);
