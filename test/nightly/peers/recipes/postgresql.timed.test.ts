import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { asUser } from '../../../e2e/recipes/as-user.js';
import { describeRecipe } from '../../../e2e/recipes/recipe-suite.js';
import { run } from '../../../support/child.js';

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
