import { resolve } from 'node:path';
import type { Control } from '../../../fleet/index.js';
import { flag } from '../../../lib/flags/index.js';
import { badArguments, command, type Invocation } from '../command.js';
import { sendControl } from '../hosts/control.js';
import { FILE_HELP } from './selection.js';

const HOSTS = flag.string(
  "instead of the endpoints, reach these hosts through the store, such as '*' or 'web-*,!web-3'",
);

export const renderAccept = command({
  synopsis: 'FILE | HOOK | --all [--hosts GLOBS]',
  description:
    'A file is blocked if the source is another cluster, is older than the file, or has none of its keys, or if it was edited by hand (on_drift = "report").\n' +
    'For a FILE whose certificate was refused, accepts that content only.\n' +
    `Also drops the keys that a file keeps because all of their leases have expired together.\n${FILE_HELP}\n` +
    'For a HOOK such as notify#1, skips the changes of its first failed or refused run, or those that a file has rejected; later ones are delivered.\n' +
    'For a HOOK that is blocked because keys are missing, resumes it with a gap.\n' +
    'For a HOOK that waits for the files of all hosts, lets it run without them.',
  flags: { all: flag.boolean('every file and hook that is blocked because of its source'), hosts: HOSTS },
  async run(invocation, { all, hosts }) {
    if (all === invocation.args.length > 0)
      throw badArguments('render accept needs the path of a file, or --all');
    await sendControl(invocation, controlOf(invocation, 'accept'), hosts);
  },
});

export const renderRetry = command({
  synopsis: '[FILE | HOOK] [--hosts GLOBS]',
  description: `Retries even if the service has rejected the same contents before. Without an argument, retries all failed files and hooks. Polled backends, and the names and files that templates look up, are read again first.\n${FILE_HELP}`,
  flags: { hosts: HOSTS },
  run: (invocation, { hosts }) => sendControl(invocation, controlOf(invocation, 'retry'), hosts),
});

export const renderPause = command({
  synopsis: '[FILE | HOOK] [--for 1h] [--hosts GLOBS]',
  description:
    'Nothing is written or reloaded, and manual edits are kept. A hook starts no run, and keeps its changes.\n' +
    `Without an argument, pauses all files and hooks. The pause persists across restarts of the daemon.\n${FILE_HELP}`,
  flags: {
    for: flag.seconds('resume automatically after this time; 0 means only with `render resume`'),
    hosts: HOSTS,
  },
  async run(invocation, flags) {
    if (flags.for < 0) throw badArguments('--for must not be negative');
    await sendControl(
      invocation,
      { ...controlOf(invocation, 'pause'), forMs: Math.ceil(flags.for) },
      flags.hosts,
    );
  },
});

export const renderResume = command({
  synopsis: '[FILE | HOOK] [--hosts GLOBS]',
  description: `Catches up with what has changed meanwhile. Without an argument, ends all pauses.\n${FILE_HELP}`,
  flags: { hosts: HOSTS },
  run: (invocation, { hosts }) => sendControl(invocation, controlOf(invocation, 'resume'), hosts),
});

function controlOf({ args: [argument, ...more] }: Invocation, action: Control['action']): Control {
  if (more.length > 0) throw badArguments(`render ${action} takes one file or hook`);
  if (argument === '') throw badArguments(`render ${action}: the file's path is empty`);
  return argument === undefined ? { action } : { action, target: { argument, path: resolve(argument) } };
}
