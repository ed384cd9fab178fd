import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'squid',
  program: 'squid',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/squid.pid`, log_file: `${directory}/cache.log` },
    start: [program, '--foreground', '-f', file],
    config: ({ serial, port, include }) => `
http_port 127.0.0.1:${port}
visible_hostname answer-${serial}
pid_filename ${directory}/squid.pid
cache_log ${directory}/cache.log
access_log none
netdb_filename none
coredump_dir ${directory}
pinger_enable off
shutdown_lifetime 0 seconds
http_access deny all
${include === undefined ? '' : `include ${include}`}
`,
    query: async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/`, {
        headers: { connection: 'close' },
        signal: AbortSignal.timeout(1_000),
      });
      return Number(/answer-(\d+)/.exec(response.headers.get('via') ?? '')?.[1]);
    },
  }),
});
