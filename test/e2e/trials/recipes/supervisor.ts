import type { Trials } from '../types.js';

const program = (name: string, command: string) => `[program:${name}]\ncommand = ${command}\n`;
const HTTP = '[inet_http_server]\nport = 127.0.0.1:9001\n';

export default (): Trials => ({
  recipe: 'supervisor',
  unit: 'supervisor.service',
  version: 'echo Supervisor $(supervisord --version)',
  files: {
    main: { dest: '/etc/supervisor/supervisord.conf', append: true, content: program('first', 'sleep 1001') },
    fragment: { dest: '/etc/supervisor/conf.d/second.conf', content: null },
  },
  ask: `ps -o args= --ppid "$(systemctl show --value --property MainPID supervisor)" | sort
    curl -sm 5 -o /dev/null -w '%{http_code}' 127.0.0.1:9001`,
  serves: 'sleep 1001 000',
  trials: [
    {
      kind: 'change',
      name: 'a command',
      change: { main: program('first', 'sleep 1002') },
      serves: 'sleep 1002 000',
    },
    {
      kind: 'add',
      name: 'a program in conf.d',
      change: { fragment: program('second', 'sleep 2001') },
      serves: 'sleep 1002 sleep 2001 000',
    },
    {
      kind: 'role',
      name: 'a file in conf.d',
      change: { fragment: program('second', 'sleep 2002') },
      serves: 'sleep 1002 sleep 2002 000',
    },
    {
      kind: 'bad',
      name: 'a program without a command',
      change: { fragment: '[program:second]\n' },
      says: /does not specify a command/,
    },
    {
      kind: 'rollback',
      name: 'a program that exits at once',
      change: { fragment: program('second', 'false') },
    },
    { kind: 'remove', name: 'a program', change: { fragment: null }, serves: 'sleep 1002 000' },
    {
      kind: 'restart',
      name: 'an HTTP server',
      change: { main: program('first', 'sleep 1002') + HTTP },
      serves: 'sleep 1002 200',
    },
    {
      kind: 'restart',
      name: 'a password for the HTTP server',
      change: { main: `${program('first', 'sleep 1002')}${HTTP}username = a\npassword = b\n` },
      allowRestart: true,
      serves: 'sleep 1002 401',
    },
  ],
});
