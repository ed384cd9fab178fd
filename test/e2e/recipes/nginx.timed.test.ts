import { queryHttp } from './query.ts';
import { describeRecipe } from './recipe-suite.ts';

describeRecipe({
  recipe: 'nginx',
  program: 'nginx',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/nginx.pid`, log_file: `${directory}/error.log` },
    start: [program, '-c', file, '-g', 'daemon off;'],
    config: ({ serial, port, include }) => `
worker_processes 2;
pid ${directory}/nginx.pid;
error_log ${directory}/error.log;
events { worker_connections 64; }
http {
  access_log off;
  client_body_temp_path ${directory}/body;
  proxy_temp_path ${directory}/proxy;
  fastcgi_temp_path ${directory}/fastcgi;
  uwsgi_temp_path ${directory}/uwsgi;
  scgi_temp_path ${directory}/scgi;
  ${include === undefined ? '' : `include ${include};`}
  server {
    listen 127.0.0.1:${port};
    return 200 ${serial};
  }
}
`,
    query: queryHttp,
  }),
});
