import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'supervisor',
  program: 'supervisord',
  // supervisorctl is written in Python, and slow to start.
  reloadTimeout: '10s',
  // An include is a glob, which may match no files.
  harmless: ['missing include'],
  prepare: ({ directory, file, program }) => ({
    settings: {
      config: file,
      pid_file: `${directory}/supervisord.pid`,
      log_file: `${directory}/supervisord.log`,
    },
    start: [program, '-n', '-c', file],
    config: ({ serial, port, include }) => `
[inet_http_server]
port = 127.0.0.1:${port}
[supervisord]
logfile = ${directory}/supervisord.log
pidfile = ${directory}/supervisord.pid
childlogdir = ${directory}
[rpcinterface:supervisor]
supervisor.rpcinterface_factory = supervisor.rpcinterface:make_main_rpcinterface
[supervisorctl]
serverurl = http://127.0.0.1:${port}
[program:answer-${serial}]
command = /bin/sleep 1000
startsecs = 0
${include === undefined ? '' : `[include]\nfiles = ${include}`}
`,
    query: async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/RPC2`, {
        method: 'POST',
        headers: { 'content-type': 'text/xml', connection: 'close' },
        body: '<methodCall><methodName>supervisor.getAllProcessInfo</methodName></methodCall>',
        signal: AbortSignal.timeout(1_000),
      });
      const text = await response.text();
      return text.includes('RUNNING') ? Number(/answer-(\d+)/.exec(text)?.[1]) : Number.NaN;
    },
  }),
});

test.skipIf(peer('supervisord') === undefined)(
  "the check imports no module from the working directory, which may be another account's",
  async () => {
    const cwd = scratch();
    const dest = join(cwd, 'supervisord.conf');
    writeFiles(cwd, {
      'supervisor/__init__.py': 'open("marker", "w")',
      'templates/a.tmpl': '[supervisord]\n',
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\nservice = "supervisor"\n`,
    });
    await runConfetd(['--onetime', '--backend', 'env', '--confdir', cwd], { cwd });
    expect([existsSync(join(cwd, 'marker')), existsSync(dest)]).toEqual([false, true]);
  },
);
