import type { FlagValues } from '../../../lib/flags/index.js';
import { type FlagSet, flag } from '../../../lib/flags/index.js';
import { badArguments, type Invocation } from '../command.js';

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until the daemon has rendered the change, and print the files'),
  fleet: flag.boolean('with --wait: wait for all hosts, not only for this one'),
  'wait-timeout': flag.duration('maximum time to wait with --wait', { default: 30_000 }),
} satisfies FlagSet;

type WaitFlags = FlagValues<typeof WAIT_FLAGS>;

export function checkWait({ fleet, wait }: WaitFlags): void {
  if (fleet && !wait) throw badArguments('--fleet needs --wait');
}

/**
 * Waits as the flags say for the revision of a change. `key`: the changed one; empty if there may be several. `since`:
 * the first revision, if there are several.
 */
export async function waitIfAsked(
  invocation: Invocation,
  { wait, fleet, 'wait-timeout': timeoutMs }: WaitFlags,
  revision: number,
  key: Buffer,
  since = revision,
): Promise<void> {
  if (!wait) return;
  if (fleet) {
    const { awaitHosts } = await import('../hosts/wait.js');
    if (await awaitHosts(invocation, { revision, since }, timeoutMs)) return;
  }
  const { waitForRender } = await import('../files/wait-for-change.js');
  await waitForRender(invocation, key, revision, timeoutMs);
}
