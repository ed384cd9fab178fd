import { askHttp } from './query.js';
import { trial } from './recipe-suite.js';

trial({
  recipe: 'haproxy',
  program: 'haproxy',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/haproxy.pid`, socket: `${directory}/master.sock` },
    start: [program, '-W', '-S', `${directory}/master.sock`, '-p', `${directory}/haproxy.pid`, '-f', file],
    config: ({ answer, port, include }) => `
defaults
  mode http
  timeout client 30s
  ${include === undefined ? '' : `errorfile 503 ${include}`}
frontend web
  bind 127.0.0.1:${port}
  http-request return status 200 content-type text/plain string ${answer}
`,
    ask: askHttp,
  }),
});
