import { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../../support/child.ts';
import { runConfetd, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { asUser } from '../as-user.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'pgbouncer',
  program: 'pgbouncer',
  prepare: ({ directory, file, program }) => ({
    settings: {
      config: file,
      pid_file: `${directory}/pgbouncer.pid`,
      log_file: `${directory}/pgbouncer.log`,
    },
    start: [...asUser('postgres'), program, file],
    config: ({ serial, port, include }) => `
[databases]
test = host=127.0.0.1
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = any
admin_users = admin
pidfile = ${directory}/pgbouncer.pid
logfile = ${directory}/pgbouncer.log
${include === undefined ? '' : `%include ${include}`}
default_pool_size = ${serial}
`,
    query: async (port) => {
      const options = [
        '-XAt',
        '-h',
        '127.0.0.1',
        '-p',
        `${port}`,
        '-U',
        'admin',
        '-c',
        'show config',
        'pgbouncer',
      ];
      return Number(/^default_pool_size\|(\d+)/m.exec((await run('psql', options)).stdout)?.[1]);
    },
  }),
});

test.skipIf(process.getuid?.() !== 0 || peer('pgbouncer') === undefined)(
  "the check writes no file as root, although PgBouncer's account can edit the files that it reads",
  async () => {
    const cwd = scratch();
    chmodSync(cwd, 0o755);
    mkdirSync(join(cwd, 'private'), 0o700);
    const dest = join(cwd, 'pgbouncer.ini');
    writeFiles(cwd, {
      'part.ini': `[pgbouncer]\nlogfile = ${cwd}/private/marker\n`,
      'templates/a.tmpl': `%include ${cwd}/part.ini\n`,
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\nservice = "pgbouncer"\n`,
    });
    const { stdout } = await runConfetd(['--onetime', '--backend', 'env', '--confdir', cwd], { cwd });
    expect(readdirSync(join(cwd, 'private'))).toEqual([]);
    expect(stdout).toContain('pgbouncer.ini  created');
  },
);
