import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { claimPort, eventually, writeFiles } from '../../support/daemon.ts';
import { SUPERVISED_STARTED } from '../../support/messages.ts';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

/** A server that responds with its name. The end of /download is left to the test. */
async function server(name: string) {
  const downloads: ServerResponse[] = [];
  const port = await claimPort();
  const http = createServer(({ url }, response) => {
    response.write(name);
    if (url === '/download') downloads.push(response);
    else response.end();
  }).listen(port, '127.0.0.1');
  await once(http, 'listening');
  onTestFinished(() => http.close().closeAllConnections());
  return { address: `127.0.0.1:${port}`, downloads };
}

const haproxyFiles = (port: string) => ({
  'conf.d/web.toml': `[template]\nsrc = "haproxy.cfg.hbs"\ndest = "haproxy.cfg"\nkeys = ["/web"]\n`,
  'templates/haproxy.cfg.hbs': `defaults
  mode http
  timeout connect 5s
  timeout client 5m
  timeout server 5m
listen web
  bind 127.0.0.1:${port}
{{#each (validGets "/web/*" "ip:port")}}
  server a {{value}}
{{/each}}
`,
});

for (const [program, without] of [['nginx'], ['haproxy'], ['haproxy', /-S \S+ /]] as const) {
  const title = `${program}${without ? ' without a master socket' : ''} takes a change during a download, which completes`;
  test.skipIf(!peers(program))(title, async () => {
    const reader = await Reader.open('containers: Run a program under confetd', [8080]);
    const [, port = ''] = /listen [\d.]+:(\d+)/.exec(reader.block('templates/nginx.conf.hbs')) ?? [];
    if (program === 'haproxy') {
      const files = haproxyFiles(port);
      files['conf.d/web.toml'] += reader.inline('service = { name = "haproxy"');
      writeFiles(reader.directory, files);
    }
    const line = reader.block(program).replace(without ?? /^/, '');
    const words = await reader.run(line.replace('confetd', "printf '%s\\n'"));
    const daemon = await reader.startDaemon(words.stdout.trimEnd().split('\n'));
    const get = (path: string) =>
      fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } });
    const put = (address: string) =>
      reader.run(reader.block('add a server').replace('127.0.0.1:8001', address));
    await eventually(() => get('/'), { what: () => daemon.process.output });

    const [a, b] = [await server('a'), await server('b')];
    const first = await put(a.address);
    expect(first).toMatchObject({ code: 0, stderr: '' });
    if (program === 'nginx') reader.expectOutput('add a server', first.stdout);
    const download = await get('/download');
    expect(await put(b.address)).toMatchObject({ code: 0, stderr: '' });
    expect(await (await get('/')).text()).toBe('b');
    a.downloads[0]?.end(', complete');
    expect(await download.text()).toBe('a, complete');

    expect(await daemon.stop()).toEqual({ code: 0, signal: null });
    expect(daemon.process.output.match(new RegExp(SUPERVISED_STARTED, 'g'))).toHaveLength(1);
    expect(daemon.process.output).not.toContain("wasn't running");
    await expect(get('/')).rejects.toThrow();
  });
}
