import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'lighttpd',
  program: 'lighttpd',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/lighttpd.pid`, log_file: `${directory}/error.log` },
    start: [program, '-D', '-f', file],
    config: ({ serial, port, include }) => `
server.document-root = "${directory}"
server.bind = "127.0.0.1"
server.port = ${port}
server.username = "www-data"
server.groupname = "www-data"
server.pid-file = "${directory}/lighttpd.pid"
server.errorlog = "${directory}/error.log"
server.tag = "${serial}"
${include === undefined ? '' : `include "${include}"`}
`,
    query: async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/`, {
        headers: { connection: 'close' },
        signal: AbortSignal.timeout(1_000),
      });
      return Number(response.headers.get('server'));
    },
  }),
});
