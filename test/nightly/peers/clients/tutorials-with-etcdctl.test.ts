import { execFileSync } from 'node:child_process';
import { describe } from 'vitest';
import { sessions, testSessions } from '../../../compat/tutorials/session-tests.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';

/** The tutorials need an etcdctl that still supports API 2. */
const STOCK_ETCDCTL = '/usr/bin/etcdctl';

/** Stock etcdctl can't choose its API by the command, so this chooses the one that confetctl does. */
const WITH_API_2 = `env ETCDCTL_API=\${ETCDCTL_API:-$(case $1 in (get | member) echo 3 ;; (*) echo 2 ;; esac)} ${STOCK_ETCDCTL}`;

function supportsApi2(program: string): boolean {
  try {
    const env = { ...process.env, ETCDCTL_API: '2' };
    return execFileSync(program, ['--version'], { env, encoding: 'utf8' }).includes('API version: 2');
  } catch {
    return false;
  }
}

describe.runIf(canEnterMachine() && supportsApi2(STOCK_ETCDCTL))(
  "the tutorials' commands with stock etcdctl",
  () => {
    // Sessions that don't call etcdctl would only be repeated.
    const selected = sessions.filter(({ before, items }) =>
      [...before, ...items.flatMap(({ commands }) => commands)].some(({ text }) => text.includes('etcdctl')),
    );
    for (const session of selected) {
      // Only confetctl warns of a key's other spelling.
      const items = session.items.map((item) => ({
        ...item,
        commands: item.commands.filter(({ shown }) => !shown.startsWith('warning: ')),
      }));
      testSessions(
        [{ ...session, items }],
        session.title === 'etcdctl with API 2' ? WITH_API_2 : STOCK_ETCDCTL,
      );
    }
  },
);
