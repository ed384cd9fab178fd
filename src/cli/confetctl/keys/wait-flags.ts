import { type FlagSet, type FlagValues, flag } from '../../../lib/flags/index.js';
import type { Strictness } from '../../../proto/index.js';
import type { Change } from '../change.js';
import { badArguments, type Invocation } from '../command.js';
import type { Report } from '../report.js';

export const STRICT_FLAG = flag.boolean(
  'also fail if a service is stopped, is unverified or has a new warning, if a check can’t run, or if no file reads a key',
);

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until the daemon has rendered the change, and print the files'),
  fleet: flag.boolean('with --wait: wait for all hosts, not only for this one'),
  'wait-timeout': flag.seconds('maximum time to wait with --wait', 30, { synonyms: ['timeout'] }),
  strict: STRICT_FLAG,
} satisfies FlagSet;

type WaitFlags = FlagValues<typeof WAIT_FLAGS> & Strictness;

export function validateWaitFlags({
  fleet,
  wait,
  strict,
  check,
  'wait-timeout': timeoutMs,
}: WaitFlags): void {
  if (strict && !wait && check !== true)
    throw badArguments(`--strict needs --wait${check === undefined ? '' : ' or --check'}`);
  if (fleet && !wait) throw badArguments('--fleet needs --wait');
  if (timeoutMs !== WAIT_FLAGS['wait-timeout'].default && !wait)
    throw badArguments('--timeout and --wait-timeout need --wait; to limit a request, use --command-timeout');
}

/** With --wait, waits until a change has been applied, and fails unless that is a success. */
export async function waitIfRequested(
  invocation: Invocation,
  report: Report,
  { wait, fleet, 'wait-timeout': timeoutMs, ...strictness }: WaitFlags,
  change: Change,
): Promise<void> {
  if (!wait) return;
  const reportWait: Report = (text, fields) => report(text, { wait: fields });
  if (fleet) {
    const { awaitHosts } = await import('../hosts/wait.js');
    if (
      await awaitHosts(invocation, reportWait, { revision: change.revision, change, timeoutMs, strictness })
    )
      return;
  }
  const { waitForRender } = await import('../files/wait-for-change.js');
  await waitForRender(invocation, reportWait, change, timeoutMs, strictness);
}
