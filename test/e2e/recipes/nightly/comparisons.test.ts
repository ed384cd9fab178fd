// What the recipes notice after a reload that has succeeded, each beside the nearest configuration that must pass.
import { chmodSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { killDaemon } from '../processes.ts';
import type { Setup } from '../real-service.ts';
import { runPrometheus } from '../system/prometheus.ts';

const PASSES = { code: 0, stderr: '' };
const failsWith = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

/** Starts a service, and a confetd for these files in its directory. Returns a function that makes a strict change. */
async function manage(
  name: string,
  directory: string,
  files: readonly string[],
  setup: Pick<Setup, 'settings' | 'start'>,
) {
  chmodSync(directory, 0o777);
  const [program, ...args] = setup.start;
  new Child(program, args, { cwd: directory });
  const home = scratch();
  const settings = Object.entries({ name, ...setup.settings }).map(([key, value]) => `${key} = "${value}"`);
  for (const [index, file] of files.entries())
    writeFiles(home, {
      [`templates/${index}.hbs`]: `{{{getv "/${file}"}}}`,
      [`conf.d/${index}.toml`]: `[template]
src = "${index}.hbs"
dest = "${directory}/${file}"
keys = ["/${file}"]
create_dest_dirs = true
min_reload_interval = "0s"
service = { ${settings.join(', ')} }`,
    });
  const confetd = await Daemon.start({ cwd: home, args: ['--confdir', home] });
  onTestFinished(async () => {
    await confetd.stop();
    killDaemon(directory);
  });
  return async (file: string, text: string) => {
    const { code, stderr } = await confetd.confetctl(
      'put',
      '--wait',
      '--check=false',
      '--strict',
      '--',
      `/${file}`,
      text,
    );
    // Only warnings about this file count, because the others may have no key yet.
    return { code, stderr: code === 0 && !stderr.includes(file) ? '' : stderr };
  };
}

test.skipIf(peer('keepalived') === undefined)(
  'keepalived must keep the addresses of a master, but not of a backup',
  async () => {
    const directory = scratch();
    const network = `confetd-lost-${process.pid}`;
    const inside = (script: string) => run('ip', ['netns', 'exec', network, 'sh', '-c', script]);
    const promote = (value: number) =>
      inside(`echo ${value} | tee /proc/sys/net/ipv4/conf/*/promote_secondaries`);
    await run('ip', ['netns', 'add', network]);
    onTestFinished(async () => {
      await run('ip', ['netns', 'delete', network]);
    });
    await inside(
      'ip link add test0 up type veth peer name test1; ip link set test1 up; ip address add 10.0.1.1/24 dev test0',
    );
    const config = (...hosts: number[]) => `net_namespace ${network}
vrrp_instance master {
  interface test0
  virtual_router_id 1
  priority 255
  virtual_ipaddress {\n${hosts.map((host) => `10.0.0.${host}/24\n`).join('')}}
}
vrrp_instance backup {
  interface test0
  virtual_router_id 2
  advert_int 200
  virtual_ipaddress {\n10.0.2.1/24\n}
}\n`;
    writeFiles(directory, { 'main.conf': config(1, 2, 3) });
    const settings = {
      config: `${directory}/main.conf`,
      pid_file: `${directory}/pid`,
      log_file: `${directory}/log`,
    };
    const command = `keepalived -nlG -f ${settings.config} -p ${directory}/pid -r ${directory}/vrrp.pid >>log 2>&1`;
    const start = ['sh', '-c', `exec ${command}`] as const;
    const put = await manage('keepalived', directory, ['main.conf'], { settings, start });
    await eventually(async () => expect((await inside('ip address')).stdout).toContain('10.0.0.3/'));
    await promote(1);
    expect(await put('main.conf', config(2, 3, 4))).toEqual(PASSES);
    await promote(0);
    expect(await put('main.conf', config(3, 4))).toEqual(failsWith('has lost 10.0.0.3 10.0.0.4'));
  },
);

test.skipIf(peer('varnishd') === undefined)(
  'Varnish waits for healthy backends, and must list the file',
  { timeout: 180_000 },
  async () => {
    const [directory, port, backendPort] = [scratch(), await claimPort(), await claimPort()];
    const backend = createServer(({ url }, response) =>
      setTimeout(() => response.end(), url === '/slow' ? 2_000 : 0),
    );
    backend.listen(backendPort, '127.0.0.1');
    onTestFinished(() => void backend.close());
    const site = (to: number, comment = '') =>
      `backend web { .host = "127.0.0.1:${to}"; .probe = { .url = "/slow"; .timeout = 9s; } } # ${comment}\n`;
    const config = `${directory}/main.vcl`;
    writeFiles(directory, {
      'main.vcl': 'vcl 4.1;\ninclude "./site.vcl";\nsub vcl_recv { return (pass); }\n',
      'site.vcl': site(backendPort),
    });
    const put = await manage('varnish', directory, ['site.vcl', 'banner'], {
      settings: { config, pid_file: `${directory}/pid`, varnishadm: `varnishadm -n ${directory}/run` },
      start: [
        'varnishd',
        ...`-F -f ${config} -n ${directory}/run -a 127.0.0.1:${port} -P ${directory}/pid`.split(' '),
      ],
    });
    const expectServing = async () => expect((await fetch(`http://127.0.0.1:${port}`)).status).toBe(200);
    await eventually(expectServing);
    expect(await put('site.vcl', site(backendPort, 'changed'))).toEqual(PASSES);
    await expectServing();
    expect(await put('site.vcl', site(9))).toEqual(failsWith('sick backends: web'));
    expect(await put('site.vcl', site(9, 'was sick before'))).toEqual(PASSES);
    expect(await put('banner', 'hello')).toEqual(failsWith("isn't among the sources"));
  },
);

test.skipIf(peer('prometheus') === undefined)(
  'valid targets stay, beside a broken file and in a new directory',
  async () => {
    const [directory, port] = [scratch(), await claimPort()];
    writeFiles(directory, {
      'main.yml': 'scrape_configs: [{ job_name: a, file_sd_configs: [{ files: [old/*.yml, new/*.yml] }] }]',
      'old/broken.yml': '[{',
    });
    const setup = runPrometheus(
      { directory, file: '', program: 'prometheus', port },
      `${directory}/main.yml`,
    );
    const put = await manage('prometheus-targets', directory, ['old/a.yml', 'new/a.yml'], setup);
    await eventually(async () =>
      expect(await setup.query('/metrics', /^prometheus_sd_file_read_errors_total (\d+)/m)).toBeGreaterThan(
        0,
      ),
    );
    const targets = '- targets: [localhost:9]\n';
    expect(await put('old/a.yml', targets)).toEqual(PASSES);
    expect(await put('new/a.yml', targets)).toEqual(failsWith('if the directory is new'));
    expect(readFileSync(`${directory}/new/a.yml`, 'utf8')).toBe(targets);
  },
);
