import { run } from '../../../support/child.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'php-fpm',
  program: 'php-fpm8.2',
  harmless: ['missing include'],
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/php-fpm.pid`, log_file: `${directory}/error.log` },
    start: [program, '-F', '-y', file],
    config: ({ serial, port, include }) => `
[global]
pid = ${directory}/php-fpm.pid
error_log = ${directory}/error.log
${include === undefined ? '' : `include = ${include}`}
[www]
user = www-data
listen = 127.0.0.1:${port}
pm = static
pm.max_children = 2
ping.path = /ping
ping.response = ${serial}
`,
    query: async (port) => {
      const { stdout } = await run('cgi-fcgi', ['-bind', '-connect', `127.0.0.1:${port}`], {
        env: { REQUEST_METHOD: 'GET', SCRIPT_NAME: '/ping', SCRIPT_FILENAME: '/ping' },
      });
      return Number(stdout.split('\r\n\r\n')[1]);
    },
  }),
});
