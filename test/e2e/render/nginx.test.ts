import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

/** A real nginx, configured, checked, verified and reloaded by a real daemon. */
describe.skipIf(peer('nginx') === undefined)('a running nginx', () => {
  const program = peer('nginx') ?? 'nginx';
  const upstreams: Server[] = [];
  let directory: string;
  let file: string;
  let port: number;
  let daemon: Daemon;
  let nginx: Child;
  let template: string;

  beforeAll(async () => {
    directory = scratch();
    port = await claimPort();
    file = join(directory, 'nginx.conf');
    const at = `${program} -p ${directory} -e stderr`;
    template = `user root;
worker_processes 1;
pid nginx.pid;
error_log stderr;
events { worker_connections 64; }
http {
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  upstream web {
    {{#each (gets "/services/web/*") as |instance|}}
    server {{instance.value}};
    {{else}}
    server 127.0.0.1:9 down;
    {{/each}}
  }
  server {
    listen 127.0.0.1:${port};
    location / { proxy_pass http://web; }
  }
}
`;
    writeFiles(directory, {
      'templates/nginx.hbs': template,
      'conf.d/nginx.toml': `[template]
src = "nginx.hbs"
dest = "${file}"
keys = ["/services"]
check_cmd = "${at} -t -q -c {{.src}}"
verify_cmd = "${at} -t -q -c {{.dest}}"
reload_cmd = "test ! -s ${directory}/nginx.pid || ${at} -c {{.dest}} -s reload"
`,
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await waitForFile(file, (text) => text.includes('down'), { what: () => daemon.process.output });
    nginx = new Child(program, ['-p', directory, '-e', 'stderr', '-c', file, '-g', 'daemon off;']);
    await eventually(() => fetchPage(), { what: () => nginx.output });
  });
  afterAll(async () => {
    await daemon?.stop();
    if (nginx?.running) await nginx.end('SIGTERM');
    for (const server of upstreams) server.close();
  });

  const fetchPage = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/`, {
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(2_000),
    });
    return `${response.status} ${await response.text()}`;
  };
  const expectResponse = (text: string) =>
    eventually(async () => expect(await fetchPage()).toBe(text), {
      what: () => `${readFileSync(file, 'utf8')}\n${daemon.process.output}\n${nginx.output}`,
    });
  const upstream = async (name: string): Promise<string> => {
    const server = createServer((_request, response) => response.end(name));
    upstreams.push(server);
    const at = await claimPort();
    server.listen(at, '127.0.0.1');
    await once(server, 'listening');
    return `127.0.0.1:${at}`;
  };
  const put = async (key: string, value: string): Promise<void> => {
    const { code, stderr } = await daemon.confetctl('put', key, value);
    expect([code, stderr]).toEqual([0, '']);
  };

  test('proxies to the new upstream after each put', async () => {
    expect(await fetchPage()).toMatch(/^502 /);
    await put('/services/web/a', await upstream('anna'));
    await expectResponse('200 anna');
    await put('/services/web/a', await upstream('bert'));
    await expectResponse('200 bert');
    expect(nginx.running).toBe(true);
  });

  test('never gets a file that fails its check, and is updated once the template is fixed', async () => {
    const before = readFileSync(file, 'utf8');
    writeFiles(directory, {
      'templates/nginx.hbs': template.replace('access_log off;', 'no_such_directive on;'),
    });
    await daemon.process.printed(/unknown directive .{1,2}no_such_directive/);
    await put('/services/web/a', await upstream('carl'));
    const status = await eventually(async () => {
      const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
      expect(stdout).toContain('"failed"');
      return stdout;
    });
    expect(status).toContain('no_such_directive');
    expect(readFileSync(file, 'utf8')).toBe(before);
    expect(await fetchPage()).toBe('200 bert');
    writeFiles(directory, { 'templates/nginx.hbs': template });
    await expectResponse('200 carl');
  });

  test('is unaffected by a template with a syntax error, which is reported with line and column', async () => {
    const before = readFileSync(file, 'utf8');
    writeFiles(directory, { 'templates/nginx.hbs': template.replace('{{else}}', '{{/if}}') });
    await daemon.process.printed(/nginx\.hbs:14:8: /);
    expect(readFileSync(file, 'utf8')).toBe(before);
    expect(await fetchPage()).toBe('200 carl');
    writeFiles(directory, {
      'templates/nginx.hbs': template.replace('access_log off;', 'access_log off; # mended'),
    });
    await waitForFile(file, (text) => text.includes('# mended'));
    await put('/services/web/a', await upstream('dora'));
    await expectResponse('200 dora');
  });

  test('is protected by the check from an invalid value', async () => {
    const before = readFileSync(file, 'utf8');
    const { code, stderr } = await daemon.confetctl(
      'put',
      '--wait',
      '--check=false',
      '/services/web/bad',
      'not an address',
    );
    expect(code).toBe(1);
    expect(stderr).toContain('nginx.conf');
    expect(readFileSync(file, 'utf8')).toBe(before);
    // A worker from before the reload may still accept a connection.
    await expectResponse('200 dora');
    await daemon.confetctl('del', '/services/web/bad');
    await put('/services/web/a', await upstream('emil'));
    await expectResponse('200 emil');
  });

  test('a file that was edited while confetd was stopped is restored by resume', async () => {
    expect((await daemon.stop()).code).toBe(0);
    const good = readFileSync(file, 'utf8');
    writeFiles(directory, { 'nginx.conf': `${good}# by hand\n` });
    await daemon.restart();
    expect(readFileSync(file, 'utf8')).toContain('# by hand');
    await daemon.confetctl('resume', file);
    await waitForFile(file, (text) => text === good);
    await expectResponse('200 emil');
  });
});
