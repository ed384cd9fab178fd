import { queryDns } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'unbound',
  program: 'unbound',
  prepare: ({ directory, file, program }) => ({
    settings: {
      user: 'root',
      config: file,
      pid_file: `${directory}/unbound.pid`,
      log_file: `${directory}/unbound.log`,
    },
    start: [program, '-d', '-c', file],
    config: ({ serial, port, include }) => `
server:
  interface: 127.0.0.1
  port: ${port}
  username: ""
  chroot: ""
  directory: "${directory}"
  pidfile: "${directory}/unbound.pid"
  logfile: "${directory}/unbound.log"
  local-zone: "test." static
  local-data: 'answer.test. TXT "${serial}"'
${include === undefined ? '' : `include: "${include}"`}
remote-control:
  control-enable: yes
  control-interface: ${directory}/control.sock
`,
    query: queryDns,
  }),
});
