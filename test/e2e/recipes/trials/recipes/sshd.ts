import { occupyPort } from '../common.ts';
import type { Trials } from '../types.ts';

export const main = (word: string, more = '') =>
  `Include /etc/ssh/sshd_config.d/*.conf\nVersionAddendum ${word}\n${more}`;

/** The last word of the server's greeting, or "-". */
const greeting = (port: number) =>
  `(timeout 5 head -1 </dev/tcp/127.0.0.1/${port} || echo -) 2>/dev/null | tr -d '\\r' | awk '{ print $NF }'`;

export default (): Trials => ({
  recipe: 'sshd',
  unit: 'ssh.service',
  version: "ssh -V 2>&1 | sed 's/_/ /; s/ Debian.*//'",
  files: {
    main: { dest: '/etc/ssh/sshd_config', content: main('one') },
    part: { dest: '/etc/ssh/sshd_config.d/part.conf', content: null },
  },
  // Since OpenSSH 9.8, an address that keeps connecting without logging in is refused for a while.
  setup: "sshd -V 2>&1 | grep -q OpenSSH_9.2 || echo 'PerSourcePenalties no' >/etc/ssh/sshd_config.d/0.conf",
  ask: [22, 2222].map(greeting).join('\n'),
  serves: 'one -',
  trials: [
    { kind: 'add', name: 'a port', change: { main: main('one', 'Port 22\nPort 2222\n') }, serves: 'one one' },
    { kind: 'remove', name: 'a port', change: { main: main('one') }, serves: 'one -' },
    { kind: 'change', name: 'the greeting', change: { main: main('two') }, serves: 'two -' },
    {
      kind: 'role',
      name: 'a file in sshd_config.d',
      change: { part: 'VersionAddendum part\n' },
      serves: 'part -',
    },
    {
      kind: 'bad',
      name: 'an unknown option in sshd_config.d',
      change: { part: 'Bogus yes\n' },
      says: /Bogus/,
    },
    { kind: 'remove', name: 'a file in sshd_config.d', change: { part: null }, serves: 'two -' },
    { kind: 'bad', name: 'an unknown option', change: { main: main('two', 'Bogus yes\n') }, says: /Bogus/ },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main('two', 'Port 9999\n') },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: 'an address that the host lacks',
      change: { main: main('two', 'ListenAddress 192.0.2.1\n') },
    },
  ],
});
