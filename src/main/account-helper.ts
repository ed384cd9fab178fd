// Entry point of the process that becomes a command with another account, on a host without util-linux. It takes the
// options of setpriv(1) that `dropPrivileges` writes.
import { parseArgs } from 'node:util';
import { isExecutable, messageOf } from '../lib/index.ts';
import { exec, switchAccount } from '../lib/linux/index.ts';
import { writeStderr } from '../lib/log/index.ts';

const TEXT = { type: 'string' } as const;

try {
  const { values, positionals } = parseArgs({
    // The executable gets the name of the helper first.
    args: process.argv.slice(isExecutable() ? 3 : 2),
    options: {
      reuid: TEXT,
      regid: TEXT,
      groups: TEXT,
      'clear-groups': { type: 'boolean' },
      'inh-caps': TEXT,
      'ambient-caps': TEXT,
    },
    allowPositionals: true,
  });
  switchAccount(
    Number(values.reuid),
    Number(values.regid),
    values.groups?.split(',').map(Number) ?? [],
    values['ambient-caps']?.match(/\w+/g) ?? [],
  );
  throw exec(positionals);
} catch (error) {
  writeStderr(`confetd can't run the command as the service's user: ${messageOf(error)}\n`);
  process.exitCode = 127;
}
