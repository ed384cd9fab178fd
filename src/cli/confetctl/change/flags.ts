import type { Strictness } from '../../../grading/index.ts';
import { type FlagOrigin, type FlagSet, type FlagValues, flag } from '../../../lib/flags/index.ts';
import { HOST_FLAGS, validateHostFlags } from '../hosts/flags.ts';
import { badArguments } from '../invocation/command.ts';
import { MESSAGE_FLAG } from './message.ts';

/** The value of a `--drain` that names no address. */
export const PREVIOUS = 'previous';
export const DRAIN_TIMEOUT_MS = 300_000;

/** Flags of all commands that change keys. */
export const CHANGE_FLAGS = {
  reveal: flag.boolean('show sensitive text of the checks; for root on the host of the endpoint'),
  ...MESSAGE_FLAG,
  wait: flag.boolean('check the change first, and wait until all hosts have applied it'),
  drain: flag.string(
    'like --wait without waiting for hooks, and then wait until no nginx or HAProxy uses the servers that the keys held before; to name the servers, write --drain=HOST:PORT,…',
    { bare: PREVIOUS },
  ),
  ...HOST_FLAGS,
  timeout: flag.seconds('maximum time for each wait; with --drain, the default is 5m', 30),
  strict: flag.boolean(
    'turn most warnings into failures, such as a stopped service or a key that no file reads',
  ),
} satisfies FlagSet;

export type ChangeFlags = FlagValues<typeof CHANGE_FLAGS> &
  Strictness & { readonly list?: ReadonlyMap<string, string> };

export type WaitOrigins = Readonly<Record<'drain' | 'timeout', FlagOrigin>>;

export function validateChangeFlags(flags: ChangeFlags, origins: WaitOrigins): void {
  const { hosts, drain, strict, check, timeout: timeoutMs } = flags;
  // A variable of the shell that is unset must not turn the drain off.
  if (drain === '' && origins.drain !== 'default')
    throw badArguments('--drain= names no address: expected HOST:PORT');
  const wait = flags.wait || drain !== '';
  if (strict && !wait && check !== true)
    throw badArguments(`--strict needs --wait${check === undefined ? '' : ' or --check'}`);
  validateHostFlags(flags);
  if (flags.local && !wait) throw badArguments('--local needs --wait or --drain');
  if (hosts !== '' && !wait) throw badArguments('--hosts needs --wait or --drain');
  if (timeoutMs !== CHANGE_FLAGS.timeout.default && !wait && check !== true)
    throw badArguments('--timeout needs --wait; to limit a request, use --command-timeout');
}
