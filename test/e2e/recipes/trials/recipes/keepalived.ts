import type { Trials } from '../types.ts';

const instance = (id: number, hosts: readonly number[], device = 'test0') => `vrrp_instance test${id} {
  interface ${device}
  virtual_router_id ${id}
  priority 255
  advert_int 1
  virtual_ipaddress {
${hosts.map((host) => `    10.0.0.${host}/32\n`).join('')}  }
}
`;
const main = (lines: string) => `include /etc/keepalived/conf.d/*.conf\n${lines}`;

export default (): Trials => ({
  recipe: 'keepalived',
  unit: 'keepalived.service',
  version: "keepalived --version 2>&1 | sed -n '1s/Keepalived v\\([0-9.]*\\).*/keepalived \\1/p'",
  probe: '{ command = "! ip address | grep -F 10.0.0.66/", timeout = "1s" }',
  // The host's network outlives its reboot.
  setup: `ip link add test0 up type veth peer name test1
    ip link set test1 up
    ip address add 10.0.1.1/24 dev test0`,
  files: {
    main: { dest: '/etc/keepalived/keepalived.conf', content: main(instance(1, [1])) },
    part: { dest: '/etc/keepalived/conf.d/part.conf', content: null },
  },
  ask: "ip -o address show dev test0 | sed -n 's/.* 10\\.0\\.0\\.\\([0-9]*\\).*/\\1/p' | sort",
  serves: '1',
  // A new instance listens for a master before it takes its addresses.
  delayMs: 6_000,
  trials: [
    { kind: 'add', name: 'an address', change: { main: main(instance(1, [1, 2])) }, serves: '1 2' },
    { kind: 'change', name: 'an address', change: { main: main(instance(1, [1, 3])) }, serves: '1 3' },
    { kind: 'remove', name: 'an address', change: { main: main(instance(1, [1])) }, serves: '1' },
    {
      kind: 'change',
      name: "a comment, while another program writes keepalived's errors to the shared log",
      before: `systemd-run --unit imitation sh -c \\
        'while sleep 0.05; do echo "Jan  1 00:00:00 host Keepalived[1]: (Line 1) imitated" >>/var/log/syslog; done'`,
      change: { main: main(`# a comment\n${instance(1, [1])}`) },
      after: 'systemctl stop imitation',
    },
    { kind: 'role', name: 'an included file', change: { part: instance(2, [4]) }, serves: '1 4' },
    {
      kind: 'bad',
      name: 'an unknown keyword in an included file',
      change: { part: 'bogus\n' },
      says: /bogus/,
    },
    { kind: 'remove', name: 'an included file with its instance', change: { part: null }, serves: '1' },
    {
      kind: 'bad',
      name: "an interface that doesn't exist",
      change: { main: main(instance(1, [1], 'missing0')) },
    },
    {
      kind: 'bad',
      name: 'a missing include',
      change: { main: `include /etc/missing.conf\n${instance(1, [1])}` },
    },
    {
      kind: 'rollback',
      name: 'an address that fails the probe',
      change: { main: main(instance(1, [1, 66])) },
    },
    {
      kind: 'remove',
      name: 'an address that a killed keepalived has left behind',
      // Unless it is stopped first, the VRRP process may outlive its parent for long enough to remove the address.
      before: `systemctl kill --signal STOP keepalived; systemctl kill --signal KILL keepalived
        while systemctl -q is-active keepalived; do sleep 0.1; done`,
      change: { main: main(instance(1, [5])) },
      suites: ['bookworm'],
      outcome: 'unverified',
      says: /still has 10\.0\.0\.1/,
      serves: '1 5',
    },
  ],
});
