import type { Trials } from '../types.ts';

const routes = (name: string, ...networks: readonly number[]) =>
  `protocol static ${name} { ipv4; ${networks.map((each) => `route 10.${each}.0.0/16 blackhole;`).join(' ')} }\n`;
const main = (lines: string) => `log syslog all;
router id 10.0.0.1;
protocol device {}
protocol kernel { ipv4 { export all; }; }
include "/etc/bird/conf.d/*.conf";
${lines}`;

export default (): Trials => ({
  recipe: 'bird',
  unit: 'bird.service',
  version: "bird --version 2>&1 | sed 's/ version//'",
  probe: '{ command = "! ip route | grep -F 10.66.", timeout = "1s" }',
  setup: 'install -d -o bird /var/log/bird',
  files: {
    main: { dest: '/etc/bird/bird.conf', content: main(routes('own', 1)) },
    part: { dest: '/etc/bird/conf.d/part.conf', content: null },
    secret: { dest: '/etc/bird/conf.d/secret.conf', content: null, mode: '0600' },
  },
  // The second numbers of the routes in BIRD's table, and then of those in the kernel's.
  ask: `birdc show route | sed -n 's/^10\\.\\([0-9]*\\).*/\\1/p' | sort
    ip route show proto bird | sed -n 's/^blackhole 10\\.\\([0-9]*\\).*/kernel=\\1/p'`,
  serves: '1 kernel=1',
  trials: [
    {
      kind: 'add',
      name: 'a route',
      change: { main: main(routes('own', 1, 2)) },
      serves: '1 2 kernel=1 kernel=2',
    },
    {
      kind: 'change',
      name: 'a route',
      change: { main: main(routes('own', 1, 3)) },
      serves: '1 3 kernel=1 kernel=3',
    },
    { kind: 'remove', name: 'a route', change: { main: main(routes('own', 1)) }, serves: '1 kernel=1' },
    {
      kind: 'role',
      name: 'an included file',
      change: { part: routes('part', 4) },
      serves: '1 4 kernel=1 kernel=4',
    },
    { kind: 'bad', name: 'a protocol name that the main file has too', change: { part: routes('own', 5) } },
    {
      kind: 'remove',
      name: 'an included file with its protocol',
      change: { part: null },
      serves: '1 kernel=1',
    },
    { kind: 'bad', name: 'a syntax error', change: { main: main('bogus;') }, says: /syntax error/ },
    {
      kind: 'bad',
      name: 'a file that only root may read',
      change: { secret: routes('secret', 6) },
      says: /Permission denied/,
    },
    {
      kind: 'add',
      name: 'a log file',
      change: { main: main(`log "/var/log/bird/bird.log" all;\n${routes('own', 1)}`) },
      after: 'grep -q Reconfigured /var/log/bird/bird.log',
    },
    { kind: 'rollback', name: 'a route that fails the probe', change: { main: main(routes('own', 66)) } },
  ],
});
