import { flag } from '../../../lib/flags/index.js';
import { codeOf, formatDuration } from '../../../lib/index.js';
import { printableLine } from '../../../lib/text/index.js';
import { Reason_Code, RenderService } from '../../../proto/generated/render.js';
import { onlyArgument } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { HOSTS_FLAG } from '../keys/wait-flags.js';
import { shortenPath } from './paths.js';
import { callRenderer } from './renderer.js';
import { argumentDests, argumentHook, FILE_HELP } from './selection.js';

/** In a request, the empty path stands for all files. */
const ALL_FILES = [''];

export const renderAccept = command({
  synopsis: 'FILE | HOOK | --all [--fleet [--hosts GLOBS]]',
  description:
    'A file is blocked if the source is another cluster, is older than the file, or has none of its keys, or if it was edited by hand (on_drift = "report").\n' +
    'For a FILE whose certificate was refused, accepts that content only.\n' +
    `Also drops the keys that a file keeps because all of their leases have expired together.\n${FILE_HELP}\n` +
    'For a HOOK such as notify#1, skips the changes of its first failed or refused run, or those that a file has rejected; later ones are delivered.\n' +
    'For a HOOK that is blocked because keys are missing, resumes it with a gap.',
  flags: {
    all: flag.boolean('every file and hook that is blocked because of its source'),
    fleet: flag.boolean('on all hosts, also on those that have no port; FILE must be a full path'),
    hosts: HOSTS_FLAG,
  },
  async run(invocation, { all, fleet, hosts }) {
    if (all === invocation.args.length > 0)
      throw badArguments('render accept needs the path of a file, or --all');
    if (hosts !== '' && !fleet) throw badArguments('--hosts needs --fleet');
    if (fleet) {
      const dest = all ? '' : onlyArgument(invocation, 'render accept --fleet takes one file or hook');
      if (!all && dest === '') throw badArguments('render accept needs the path of a file, or --all');
      await (await import('../hosts/accept.js')).acceptOnHosts(invocation, dest, hosts);
      return;
    }
    const hook = await argumentHook(invocation);
    if (hook !== undefined) {
      await callRenderer(invocation.call(RenderService.accept, { dest: hook.name }, 'write'));
      const code = hook.status?.reason?.code;
      const isGuarded = code === Reason_Code.KEYS_MISSING || code === Reason_Code.TOO_FEW_KEYS;
      const result = isGuarded
        ? 'is no longer held back, and resumes with a gap'
        : 'has skipped the changes that it was stuck on';
      await printEach(invocation, [hook.name], result);
      return;
    }
    for (const dest of (await argumentDests(invocation, 'render accept')) ?? ALL_FILES) {
      const { dests } = await callRenderer(invocation.call(RenderService.accept, { dest }, 'write'));
      if (all && dests.length === 0) await invocation.print('no file is blocked because of its source\n');
      await printEach(invocation, all ? dests : [dest], 'is now rendered from the current source');
    }
  },
});

export const renderRetry = command({
  synopsis: '[FILE | HOOK]',
  description: `Retries even if the service has rejected the same contents before. Without an argument, retries all failed files and hooks.\n${FILE_HELP}`,
  async run(invocation) {
    const hook = (await argumentHook(invocation))?.name;
    const named = hook === undefined ? await argumentDests(invocation, 'render retry') : [hook];
    for (const dest of named ?? ALL_FILES) {
      const { dests } = await callRenderer(invocation.call(RenderService.retry, { dest }, 'write'));
      if (dests.length === 0)
        await invocation.print(
          hook === undefined ? 'no file has failed\n' : `${printableLine(hook)} has not failed\n`,
        );
      await printEach(invocation, dests.map(shortenPath), 'is tried again: see confetctl render status');
    }
  },
});

export const renderPause = command({
  synopsis: '[FILE] [--for 1h]',
  description: `Nothing is written or reloaded, and manual edits are kept. The pause persists across restarts of the daemon.\n${FILE_HELP}`,
  flags: {
    for: flag.seconds('resume automatically after this time; 0 means only with `render resume`'),
  },
  async run(invocation, flags) {
    if (flags.for < 0) throw badArguments('--for must not be negative');
    const until = flags.for === 0 ? 'until it is resumed' : `for ${formatDuration(flags.for)}`;
    for (const dest of (await argumentDests(invocation, 'render pause')) ?? ALL_FILES) {
      await callRenderer(
        invocation.call(RenderService.pause, { dest, forMs: Math.ceil(flags.for) }, 'write'),
      );
      await printEach(invocation, [dest || 'every file'], `is paused ${until}`);
    }
  },
});

export const renderResume = command({
  synopsis: '[FILE]',
  description: `Renders what has changed meanwhile. Without FILE, ends all pauses.\n${FILE_HELP}`,
  async run(invocation) {
    const dests = (await argumentDests(invocation, 'render resume')) ?? ALL_FILES;
    const notPaused: unknown[] = [];
    for (const dest of dests) {
      try {
        await callRenderer(invocation.call(RenderService.resume, { dest }, 'write'));
        await printEach(invocation, [dest || 'every file'], 'is rendered again');
      } catch (error) {
        if (codeOf(error) !== 'not_found') throw error;
        notPaused.push(error);
      }
    }
    // It is no error if only some files of a resource were paused.
    if (notPaused.length === dests.length) throw notPaused[0];
  },
});

async function printEach(invocation: Invocation, files: readonly string[], predicate: string): Promise<void> {
  for (const file of files) await invocation.print(`${printableLine(file)} ${predicate}\n`);
}
