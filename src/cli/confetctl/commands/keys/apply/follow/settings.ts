import type { FlagOrigin } from '../../../../../../lib/flags/index.ts';
import { badArguments, type Invocation } from '../../../../invocation/command.ts';
import { APPLY_FLAGS, type ApplyFlags } from '../flags.ts';

const MAX_TTL_MS = 24 * 3_600_000;

export interface FollowSettings {
  readonly flags: ApplyFlags;
  readonly origins: Readonly<Record<keyof ApplyFlags, FlagOrigin>>;
}

/** Validates the command line, and returns the command that prints the lists; undefined for standard input. */
export function sourceCommand(
  { args, argsBeforeDashes, globals }: Invocation,
  { flags, origins }: FollowSettings,
): readonly string[] | undefined {
  const mode = flags.follow ? '--follow' : '--interval';
  if (flags.follow && origins.interval !== 'default')
    throw badArguments(
      'use either --interval, for a command that exits, or --follow, for one that keeps running',
    );
  if (!flags.follow && flags.interval < 100) throw badArguments('--interval must be at least 100ms');
  if (origins.ttl !== 'default' && (flags.ttl < 1_000 || flags.ttl > MAX_TTL_MS))
    throw badArguments('--ttl must be between 1s and 24h');
  if (flags.prefix === '') throw badArguments(`${mode} needs --prefix, the path under which the keys are`);
  if (flags['dry-run'] || globals['write-out'] !== 'simple')
    throw badArguments(
      `${mode} has no --dry-run or -w: use them with one list, as in COMMAND | confetctl apply -`,
    );
  if (flags.reveal || (flags.check && origins.check === 'flag'))
    throw badArguments(
      `${mode} has no ${flags.reveal ? '--reveal' : '--check'}: each list is stored, and each host then checks its own files`,
    );
  if (flags.strict && !flags.wait && flags.drain === '')
    throw badArguments(`with ${mode}, --strict needs --wait or --drain`);
  if (flags.drain !== '' && flags.drain !== APPLY_FLAGS.drain.bare)
    throw badArguments(`with ${mode}, --drain takes no address: it drains the servers that leave the list`);
  if (flags.follow && args.length === 1 && args[0] === '-') return undefined;
  if (argsBeforeDashes === 0 && args.length > 0) return args;
  throw badArguments(`${mode} needs a command instead of a file: end the line with -- COMMAND [ARG…]`);
}
