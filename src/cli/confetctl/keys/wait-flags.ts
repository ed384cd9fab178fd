import { type FlagSet, type FlagValues, flag } from '../../../lib/flags/index.js';
import type { Strictness } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import type { Change } from '../change.js';
import { badArguments, type Invocation } from '../command.js';
import type { Report } from '../report.js';

export const STRICT_FLAG = flag.boolean(
  'also fail if a service is stopped, is unverified or has a new warning, if a check can’t run, or if no file reads a key',
);

export const HOSTS_FLAG = flag.string("only the hosts whose names match, such as 'web-*,lb-?,!web-3'");

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until the daemon has rendered the change, and print the files'),
  fleet: flag.boolean('with --wait: wait for all hosts, not only for this one'),
  hosts: HOSTS_FLAG,
  'wait-timeout': flag.seconds('maximum time to wait with --wait', 30, { synonyms: ['timeout'] }),
  strict: STRICT_FLAG,
} satisfies FlagSet;

type WaitFlags = FlagValues<typeof WAIT_FLAGS> & Strictness;

export function validateWaitFlags(flags: WaitFlags): void {
  const { fleet, hosts, wait, strict, check, 'wait-timeout': timeoutMs } = flags;
  if (strict && !wait && check !== true)
    throw badArguments(`--strict needs --wait${check === undefined ? '' : ' or --check'}`);
  if (fleet && !wait) throw badArguments('--fleet needs --wait');
  if (hosts !== '' && !fleet) throw badArguments('--hosts needs a wait for the fleet');
  if (timeoutMs !== WAIT_FLAGS['wait-timeout'].default && !wait)
    throw badArguments('--timeout and --wait-timeout need --wait; to limit a request, use --command-timeout');
}

/** With --wait, waits until a change has been applied, and fails unless that is a success. */
export type WaitForChange = (report: Report, change: Change) => Promise<void>;

/** Must be called before the write, so that nothing is stored if the hosts couldn't be asked afterwards. */
export async function prepareWait(invocation: Invocation, flags: WaitFlags): Promise<WaitForChange> {
  const { wait, hosts, 'wait-timeout': timeoutMs, ...strictness } = flags;
  if (!wait) return () => Promise.resolve();
  const fleet = flags.fleet
    ? await (await import('../hosts/request.js')).prepareRequest(await invocation.client(), 'wait', hosts)
    : undefined;
  if (fleet?.isAlone === true && hosts !== '')
    throw failure('--hosts selects no host, because a single member without other hosts doesn’t report');
  return async (report, change) => {
    const reportWait: Report = (text, fields) => report(text, { wait: fields });
    if (fleet === undefined || fleet.isAlone) {
      const { waitForRender } = await import('../files/wait-for-change.js');
      await waitForRender(invocation, reportWait, change, timeoutMs, strictness);
    } else {
      const { awaitHosts, requestForChange } = await import('../hosts/wait.js');
      const request = requestForChange(change, hosts);
      await awaitHosts(invocation, reportWait, { fleet, request, change, timeoutMs, strictness });
    }
  };
}
