import type { Trials } from '../types.ts';

const program = (name: string, command: string) => `[program:${name}]\ncommand = ${command}\n`;
const HTTP = '[inet_http_server]\nport = 127.0.0.1:9001\n';
const environment = (value: string) => `[supervisord]\nenvironment = A="1",\n  COLOR="${value}"\n`;
const TIMEOUT = 'reload_cmd_timeout = "10s"';

/** Needs longer to stop than the reload_cmd_timeout of its file. */
const worker = (seconds: number) =>
  `${program('worker', `sh -c "trap 'sleep 12; touch /run/finished; exit' TERM; sleep ${seconds} & wait"`)}stopwaitsecs = 600\n`;
/** Fails during its start, as soon as another program has been changed. */
const FAILING = `${program('failing', 'sh -c "until [ -e /run/changed ];do sleep 0.1;done"')}startsecs = 600\nstartretries = 0\n`;
const hasColor = (value: string) => `grep -z ^COLOR=${value} /proc/$(supervisorctl pid first)/environ`;
const pair = (seconds: number) =>
  `${program('manual', `sleep 300${seconds}`)}autostart = false\n${program('paused', `sleep 400${seconds}`)}`;

export default (): Trials => ({
  recipe: 'supervisor',
  unit: 'supervisor.service',
  version: 'echo Supervisor $(supervisord --version)',
  files: {
    main: {
      dest: '/etc/supervisor/supervisord.conf',
      append: true,
      content: program('first', 'sleep 1001'),
      resource: TIMEOUT,
    },
    fragment: { dest: '/etc/supervisor/conf.d/second.conf', content: null, resource: TIMEOUT },
    jobs: { dest: '/etc/supervisor/conf.d/jobs.conf', content: null, resource: TIMEOUT },
  },
  ask: `ps -o args= --ppid "$(systemctl show --value --property MainPID supervisor)" | grep ^sleep | sort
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
    { kind: 'add', name: 'a program that is slow to stop', change: { jobs: worker(5001) } },
    {
      kind: 'change',
      name: 'a program that takes longer to stop than reload_cmd_timeout',
      change: { jobs: worker(5002) },
      after: `pgrep -fx 'sleep 5002'; rm /run/finished`,
    },
    {
      kind: 'add',
      name: 'programs with and without autostart',
      change: { jobs: pair(1) },
      serves: 'sleep 1002 sleep 4001 000',
    },
    {
      kind: 'change',
      name: 'a comment, after programs were started and stopped by hand',
      before: 'supervisorctl start manual; supervisorctl stop paused',
      change: { jobs: `${pair(1)}; A comment\n` },
      serves: 'sleep 1002 sleep 3001 000',
    },
    {
      kind: 'rollback',
      name: 'programs that were started and stopped by hand',
      change: { jobs: pair(2) + program('broken', 'false') },
    },
    {
      kind: 'add',
      name: 'a program that is still starting',
      change: { jobs: FAILING },
      serves: 'sleep 1002 000',
    },
    {
      kind: 'change',
      name: 'a command, while another program fails',
      before: 'supervisorctl status failing | grep STARTING',
      change: { main: program('first', 'sh -c "touch /run/changed; exec sleep 1003"') },
      serves: 'sleep 1003 000',
      after: 'supervisorctl status failing | grep FATAL',
    },
    {
      kind: 'add',
      name: 'the environment of all programs',
      change: { main: program('first', 'sleep 1002') + environment('red'), jobs: null },
      serves: 'sleep 1002 000',
      after: hasColor('red'),
    },
    {
      kind: 'change',
      name: 'the environment of all programs',
      change: { main: program('first', 'sleep 1002') + environment('blue') },
      after: hasColor('blue'),
    },
    {
      kind: 'remove',
      name: 'the environment of all programs',
      change: { main: program('first', 'sleep 1002') },
      after: `if ${hasColor('')}; then exit 1; fi`,
    },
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
    {
      kind: 'rollback',
      name: "an HTTP server on an address that the host doesn't have",
      change: { main: program('first', 'sleep 1002') + HTTP.replace('127.0.0.1', '192.0.2.1') },
      allowRestart: true,
      says: /Cannot open an HTTP server/,
    },
  ],
});
