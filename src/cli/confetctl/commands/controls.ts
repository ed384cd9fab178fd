import { resolve } from 'node:path';
import type { Control } from '../../../fleet/index.ts';
import { flag } from '../../../lib/flags/index.ts';
import { FILE_HELP } from '../files/selection.ts';
import { sendControl } from '../hosts/control.ts';
import { badArguments, command, type Invocation } from '../invocation/command.ts';

const REACH_FLAGS = {
  local: flag.boolean('only the daemon that is asked, without naming the other hosts'),
  hosts: flag.string("act on these hosts, such as '*' or 'web-*,!web-3', instead of the endpoints"),
};

export const accept = command({
  synopsis: 'FILE | HOOK | --all [--local | --hosts GLOBS]',
  description:
    'confetd blocks a file when replacing it looks unsafe: its keys are missing or older than the file, or it has an edit by hand that confetd keeps. Read the reason in `status` first. If the keys are right, accept writes the file from them. After a restore, or with another cluster, all files and hooks are blocked, and only --all releases them.\n\n' +
    'If the file is blocked by an invalid certificate, accept installs that certificate, but no later invalid one. If the file still has keys whose leases all expired together, accept drops those keys.\n\n' +
    'For a HOOK, such as notify#1, the effect depends on what holds the hook up. If a run has failed, was refused or has used up its attempts, accept skips its changes and names them, and later ones are delivered. If a file has rejected the changes, accept does nothing, and says what to correct. If keys are missing, the hook gets their deletions, and resumes with a gap. If the hook waits for the files of all hosts, it runs without waiting for them. Otherwise, accept ends the warning about a gap.\n\n' +
    `${FILE_HELP}`,
  examples: [['confetctl accept /etc/app.conf', 'write the blocked file from the current keys']],
  flags: {
    all: flag.boolean(
      'release every file and hook that is blocked because its keys seem lost or outdated, and end the warnings about gaps',
    ),
    ...REACH_FLAGS,
  },
  async run(invocation, { all, ...reach }) {
    if (all === invocation.args.length > 0) throw badArguments('accept needs the path of a file, or --all');
    await sendControl(invocation, controlOf(invocation, 'accept'), reach);
  },
});

export const retry = command({
  synopsis: '[FILE | HOOK] [--local | --hosts GLOBS]',
  description:
    'Use retry after you have fixed a cause outside of the keys and the template, such as a port in use. confetd refreshes its polled inputs, such as DNS, and tries even content that the service has rejected. Without an argument, all failed files and hooks are retried. A hook that has used up its attempts gets them anew.\n\n' +
    `${FILE_HELP}`,
  flags: REACH_FLAGS,
  run: (invocation, reach) => sendControl(invocation, controlOf(invocation, 'retry'), reach),
});

export const pause = command({
  synopsis: '[FILE | HOOK] [--for 1h] [--local | --hosts GLOBS]',
  description:
    "confetd neither writes a paused file nor reloads its service for it, so you can edit the file by hand. A paused hook doesn't run. Without an argument, all files and hooks are paused. A pause survives a restart of the daemon, so one without a state directory refuses it.\n\n" +
    `${FILE_HELP}`,
  examples: [['confetctl pause --for 1h', 'change nothing on this host for an hour']],
  flags: {
    for: flag.seconds('resume automatically after this time; 0 means only with `resume`'),
    ...REACH_FLAGS,
  },
  async run(invocation, flags) {
    if (flags.for < 0) throw badArguments('--for must not be negative');
    await sendControl(invocation, { ...controlOf(invocation, 'pause'), forMs: Math.ceil(flags.for) }, flags);
  },
});

export const resume = command({
  synopsis: '[FILE | HOOK] [--local | --hosts GLOBS]',
  description:
    'The files and hooks then get the changes that were made during the pause. Without an argument, all pauses end. With a FILE, an edit by hand that was kept from an outage or a restart is overwritten too.\n\n' +
    `${FILE_HELP}`,
  flags: REACH_FLAGS,
  run: (invocation, reach) => sendControl(invocation, controlOf(invocation, 'resume'), reach),
});

function controlOf({ args: [argument, ...more] }: Invocation, action: Control['action']): Control {
  if (more.length > 0) throw badArguments(`${action} takes one file or hook`);
  if (argument === '') throw badArguments(`${action}: the file's path is empty`);
  return argument === undefined ? { action } : { action, target: { argument, path: resolve(argument) } };
}
