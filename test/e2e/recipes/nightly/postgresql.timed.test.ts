import { chmodSync, existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../../support/child.ts';
import { Daemon, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { asUser } from '../as-user.ts';
import { crashDaemon, killDaemon } from '../processes.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'postgresql',
  program: 'postgres',
  prepare: async ({ directory, file, program }) => {
    const as = asUser('postgres');
    const programs = dirname(realpathSync(program));
    const data = `${directory}/data`;
    const [become, ...options] = as;
    await run(become, [
      ...options,
      `${programs}/initdb`,
      '-D',
      data,
      '-A',
      'trust',
      '--no-sync',
      '--no-locale',
    ]);
    return {
      settings: {
        config: file,
        pid_file: `${directory}/postgres.pid`,
        log_file: `${directory}/postgres.log`,
        programs,
        options: `-D ${data}`,
        as_user: as.join(' '),
        psql: `psql -h ${directory} -p "$(sed -n 4p ${data}/postmaster.pid)" -U postgres`,
      },
      start: [become, ...options, program, '-D', data, '-c', `config_file=${file}`],
      config: ({ serial, port, include }) => `
listen_addresses = '127.0.0.1'
port = ${port}
unix_socket_directories = '${directory}'
external_pid_file = '${directory}/postgres.pid'
fsync = off
logging_collector = on
log_directory = '${directory}'
log_filename = 'postgres.log'
test.answer = ${serial}
${include === undefined ? '' : `include '${include}'`}
`,
      query: async (port) => {
        const options = [
          '-XAt',
          '-h',
          '127.0.0.1',
          '-p',
          `${port}`,
          '-U',
          'postgres',
          '-c',
          'show test.answer',
        ];
        return Number((await run('psql', options)).stdout);
      },
    };
  },
});

/** A server with an unlogged table, which loses its rows unless the server stops cleanly, and an idle session. */
async function serverInUse({ isSupervised = false, log = 'postgres.log' } = {}) {
  const [directory, home] = [scratch(), scratch()];
  chmodSync(directory, 0o777);
  const programs = dirname(realpathSync(peer('postgres') ?? ''));
  const [become, ...as] = asUser('postgres');
  const [data, file, logFile] = [`${directory}/data`, `${directory}/postgresql.conf`, `${directory}/${log}`];
  await run(become, [...as, `${programs}/initdb`, '-D', data, '-A', 'trust', '-U', 'postgres', '--no-sync']);
  const base = `listen_addresses = ''
unix_socket_directories = '${directory}'
external_pid_file = '${directory}/postgres.pid'
fsync = off
max_wal_senders = 0
`;
  const connection = ['-h', directory, '-U', 'postgres'];
  const settings = Object.entries({
    name: 'postgresql',
    allow_restart: true,
    config: file,
    pid_file: `${directory}/postgres.pid`,
    log_file: logFile,
    programs,
    options: `-D ${data}`,
    as_user: [become, ...as].join(' '),
    psql: `${programs}/psql ${connection.join(' ')}`,
  }).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  writeFiles(directory, { 'postgresql.conf': base });
  writeFiles(home, {
    'templates/a.tmpl': `${base}{{getv "/settings" ""}}`,
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${file}"\nkeys = ["/settings"]\nservice = { ${settings.join(', ')} }\n`,
  });
  const start = [...as, `${programs}/postgres`, '-D', data, '-c', `config_file=${file}`];
  const sql = async (query: string) =>
    (await run(`${programs}/psql`, ['-XAt', ...connection, '-c', query])).stdout.trim();
  const isUp = () => eventually(async () => expect(await sql('select 1')).toBe('1'));
  if (!isSupervised) {
    await run('sh', ['-c', '"$@" >/dev/null 2>&1 &', 'sh', become, ...start]);
    await isUp();
  }
  // As in Debian, PATH has no postgres.
  const env = { PATH: '/usr/bin:/bin' };
  const args = ['--confdir', home, ...(isSupervised ? ['--', become, ...start] : [])];
  const confetd = await Daemon.start({ cwd: home, args, env });
  onTestFinished(async () => {
    await confetd.stop();
    killDaemon(directory);
  });
  await isUp();
  await sql('create unlogged table kept as select 7');
  new Child('sh', ['-c', 'sleep 100 | "$@"', 'sh', `${programs}/psql`, '-X', ...connection], {
    cwd: directory,
  });
  await eventually(async () =>
    expect(await sql("select count(*) from pg_stat_activity where state = 'idle'")).toBe('1'),
  );
  const put = (text: string) => confetd.confetctl('put', '--wait', '--check=false', '/settings', text);
  return { directory, logFile, confetd, sql, put };
}

describe.skipIf(peer('postgres') === undefined)('a PostgreSQL that is in use', () => {
  test.each([false, true])('is restarted cleanly; supervised: %s', async (isSupervised) => {
    const { sql, put } = await serverInUse({ isSupervised });
    expect(await put('shared_buffers = 20MB')).toMatchObject({ code: 0, stderr: '' });
    expect([await sql('show shared_buffers'), await sql('table kept')]).toEqual(['20MB', '7']);
  });

  test('stops cleanly with the confetd that supervises it', async () => {
    const { directory, confetd } = await serverInUse({ isSupervised: true });
    expect(await confetd.stop()).toEqual({ code: 0, signal: null });
    expect(existsSync(`${directory}/data/postmaster.pid`)).toBe(false);
  });

  test('has a log after a restart, and its reason for a failed start is quoted', async () => {
    const { logFile, sql, put } = await serverInUse();
    expect(await put('wal_level = logical')).toMatchObject({ code: 0 });
    await sql('select missing_column');
    expect(readFileSync(logFile, 'utf8')).toContain('missing_column');
    expect(statSync(logFile).uid).toBe(statSync(`${dirname(logFile)}/data`).uid);

    await sql("select pg_create_logical_replication_slot('slot', 'pgoutput')");
    const { code, stderr } = await put('wal_level = replica');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/FATAL: +logical replication slot/)]);
    expect(stderr).not.toMatch(/shutdown request|checkpoint/);
    expect([await sql('show wal_level'), await sql('table kept')]).toEqual(['logical', '7']);
  });

  test("is started even if it can't open its log", async () => {
    const { logFile, sql, put } = await serverInUse({ log: 'closed/postgres.log' });
    mkdirSync(dirname(logFile), 0o555);
    expect(await put('shared_buffers = 20MB')).toMatchObject({ code: 0, stderr: '' });
    expect([await sql('show shared_buffers'), existsSync(logFile)]).toEqual(['20MB', false]);
  });

  test('is started after a crash', async () => {
    const { directory, sql, put } = await serverInUse();
    await crashDaemon(directory);
    expect(await put('work_mem = 5MB')).toMatchObject({ code: 0, stderr: '' });
    expect(await sql('show work_mem')).toBe('5MB');
  });
});
