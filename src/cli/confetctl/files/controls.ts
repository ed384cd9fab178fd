import { resolve } from 'node:path';
import { flag } from '../../../lib/flags/index.js';
import { formatDuration } from '../../../lib/index.js';
import { RenderService } from '../../../proto/generated/render.js';
import { badArguments, command, type Invocation } from '../command.js';
import { shortenPath } from './paths.js';
import { callRenderer } from './renderer.js';

export const renderAccept = command({
  synopsis: 'DEST | --all',
  description:
    'Renders a file from the current source although it is held, because the source is another cluster, is older than\n' +
    'the file, or has none of its keys; or because the file was edited by hand (on_drift = "report").',
  flags: { all: flag.boolean('every file that is held because of its source') },
  async run(invocation, { all }) {
    const dest = destArgument(invocation, 'render accept');
    if (all === (dest !== undefined)) throw badArguments('render accept needs the path of a file, or --all');
    const { dests } = await callRenderer(
      invocation.call(RenderService.accept, { dest: dest ?? '' }, 'write'),
    );
    const accepted = dest === undefined ? dests : [dest];
    await invocation.print(
      accepted.length === 0
        ? 'no file is held because of its source\n'
        : accepted.map((path) => `${path} is now rendered from the current source\n`).join(''),
    );
  },
});

export const renderRetry = command({
  synopsis: '[DEST]',
  description:
    'Retries one file now, or every file that has failed, even if its service has rejected the same contents before.',
  async run(invocation) {
    const dest = destArgument(invocation, 'render retry') ?? '';
    const { dests } = await callRenderer(invocation.call(RenderService.retry, { dest }, 'write'));
    await invocation.print(
      dests.length === 0
        ? 'no file has failed\n'
        : dests.map((path) => `${shortenPath(path)} is tried again: see confetctl render status\n`).join(''),
    );
  },
});

export const renderPause = command({
  synopsis: '[DEST] [--for 1h]',
  description:
    'Pauses rendering of one file or of all files: nothing is written or reloaded, and manual edits are kept. The pause persists across restarts of the daemon.',
  flags: {
    for: flag.seconds('resume automatically after this time; 0 means only with `render resume`'),
  },
  async run(invocation, flags) {
    const dest = destArgument(invocation, 'render pause');
    if (flags.for < 0) throw badArguments('--for must not be negative');
    const request = { dest: dest ?? '', forMs: Math.ceil(flags.for) };
    await callRenderer(invocation.call(RenderService.pause, request, 'write'));
    const until = flags.for === 0 ? 'until it is resumed' : `for ${formatDuration(flags.for)}`;
    await invocation.print(`${dest ?? 'every file'} is paused ${until}\n`);
  },
});

export const renderResume = command({
  synopsis: '[DEST]',
  description: 'Ends the pause of one file, or all pauses, and renders what has changed meanwhile.',
  async run(invocation) {
    const dest = destArgument(invocation, 'render resume');
    await callRenderer(invocation.call(RenderService.resume, { dest: dest ?? '' }, 'write'));
    await invocation.print(`${dest ?? 'every file'} is rendered again\n`);
  },
});

/**
 * Returns the optional file argument as an absolute path. A relative one is resolved against the working directory of
 * confetctl, not that of the daemon.
 */
function destArgument({ args }: Invocation, name: string): string | undefined {
  const [dest, ...more] = args;
  if (more.length > 0) throw badArguments(`${name} takes one file`);
  if (dest === '') throw badArguments(`${name}: the file's path is empty`);
  return dest === undefined ? undefined : resolve(dest);
}
