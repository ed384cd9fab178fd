import { expect, onTestFinished, test } from 'vitest';
import { claimPort, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

test.skipIf(!peers('nginx', 'rsync'))(
  'a commit and its revert are served without a mixture, and an earlier pause stops the script',
  { timeout: 120_000 },
  async () => {
    const reader = await Reader.open('keys: Deploy templates that stay on disk');
    const port = await claimPort();
    const checkOut = (version: string) =>
      writeFiles(reader.directory, {
        'keys.yaml': `/web/version: ${version}`,
        'conf.d/web.toml':
          '[template]\nsrc = "a.hbs"\ndest = "nginx.conf"\nkeys = ["/web"]\nservice = "nginx"\n',
        'templates/a.hbs': `pid nginx.pid; error_log error.log; events {}
http {
  access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
  fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen 127.0.0.1:${port}; return 200 "${version} {{web.version}}"; }
}\n`,
      });
    checkOut('old');
    await reader.run('mkdir host; cp -r conf.d templates host/');
    await reader.startDaemon(['--confdir', 'host']);
    onTestFinished(async () => {
      await reader.run('kill $(cat nginx.pid)');
    });
    await reader.run('confetctl apply keys.yaml --wait; /usr/sbin/nginx -p . -c nginx.conf');

    const get = () =>
      fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } }).then(
        (one) => one.text(),
        String,
      );
    const answers = new Set<string>();
    const deploy = () => reader.run(`exec 2>&1\n${reader.block('on disk')}`, {}, 60_000);
    for (const version of ['new', 'old']) {
      checkOut(version);
      const progress = { isDone: false };
      const deployment = deploy().finally(() => Object.assign(progress, { isDone: true }));
      while (!progress.isDone) answers.add(await get());
      const { code, stdout } = await deployment;
      expect([code, await get()], stdout).toEqual([0, `${version} ${version}`]);
    }
    expect([...answers.difference(new Set(['old old', 'new new']))]).toEqual([]);

    await reader.run('confetctl pause nginx.conf');
    expect(await deploy()).toMatchObject({ code: 1, stdout: 'something is paused already\n' });
  },
);
