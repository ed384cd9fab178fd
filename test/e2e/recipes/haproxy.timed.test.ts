import { queryHttp } from './query.ts';
import { describeRecipe } from './recipe-suite.ts';

describeRecipe({
  recipe: 'haproxy',
  keepsPidFile: true,
  program: 'haproxy',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/haproxy.pid`, socket: `${directory}/master.sock` },
    start: [program, '-W', '-S', `${directory}/master.sock`, '-p', `${directory}/haproxy.pid`, '-f', file],
    config: ({ serial, port, include }) => `
defaults
  mode http
  timeout client 30s
  ${include === undefined ? '' : `errorfile 503 ${include}`}
frontend web
  bind 127.0.0.1:${port}
  http-request return status 200 content-type text/plain string ${serial}
`,
    query: queryHttp,
  }),
});
