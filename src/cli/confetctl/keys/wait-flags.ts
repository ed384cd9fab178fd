import { type FlagSet, type FlagValues, flag } from '../../../lib/flags/index.js';
import { badArguments, type Invocation } from '../command.js';
import type { Report } from '../report.js';

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until the daemon has rendered the change, and print the files'),
  fleet: flag.boolean('with --wait: wait for all hosts, not only for this one'),
  'wait-timeout': flag.seconds('maximum time to wait with --wait', 30, { synonyms: ['timeout'] }),
} satisfies FlagSet;

/** Stands for the changed key if a change may affect several. */
export const ANY_KEY = Buffer.alloc(0);

type WaitFlags = FlagValues<typeof WAIT_FLAGS>;

export function validateWaitFlags({ fleet, wait, 'wait-timeout': timeoutMs }: WaitFlags): void {
  if (fleet && !wait) throw badArguments('--fleet needs --wait');
  if (timeoutMs !== WAIT_FLAGS['wait-timeout'].default && !wait)
    throw badArguments('--timeout and --wait-timeout need --wait; to limit a request, use --command-timeout');
}

/**
 * With --wait, waits until a change has been rendered. `key` is the changed key, or {@link ANY_KEY}. If the change spans
 * several revisions, `since` is the first and `revision` the last.
 */
export async function waitIfRequested(
  invocation: Invocation,
  report: Report,
  { wait, fleet, 'wait-timeout': timeoutMs }: WaitFlags,
  revision: number,
  key: Buffer,
  since = revision,
): Promise<void> {
  if (!wait) return;
  const reportWait: Report = (text, fields) => report(text, { wait: fields });
  if (fleet) {
    const { awaitHosts } = await import('../hosts/wait.js');
    if (await awaitHosts(invocation, reportWait, { revision, since }, timeoutMs)) return;
  }
  const { waitForRender } = await import('../files/wait-for-change.js');
  await waitForRender(invocation, reportWait, key, revision, timeoutMs);
}
