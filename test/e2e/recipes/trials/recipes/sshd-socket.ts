import type { Trials } from '../types.ts';
import sshd, { main } from './sshd.ts';

const idle = 'systemctl disable --now ssh.service; test ! -e /run/sshd';

export default (): Trials => ({
  ...sshd(),
  variant: 'with ssh.socket',
  setup: `${sshd().setup}\nsystemctl enable --now ssh.socket`,
  trials: [
    {
      kind: 'change',
      name: 'the greeting',
      change: { main: main('two') },
      serves: 'two -',
      outcome: 'restarted',
    },
    {
      kind: 'add',
      name: 'a file in sshd_config.d, before the first connection',
      before: idle,
      change: { part: 'VersionAddendum part\n' },
      serves: 'part -',
      outcome: 'restarted',
    },
    {
      kind: 'remove',
      name: 'a file in sshd_config.d',
      change: { part: null },
      serves: 'two -',
      outcome: 'restarted',
    },
    { kind: 'bad', name: 'an unknown option', change: { main: main('two', 'Bogus yes\n') }, says: /Bogus/ },
    {
      kind: 'add',
      name: 'a port, which only ssh.socket can open',
      change: { main: main('two', 'Port 22\nPort 2222\n') },
      outcome: 'unverified',
      says: /ListenStream/,
    },
  ],
});
