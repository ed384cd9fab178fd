import { type FlagSet, type FlagValues, flag, type Origin } from '../../../lib/flags/index.js';
import type { Strictness } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import type { RangeSelector } from '../arguments.js';
import type { ReadPrevious, WaitForChange } from '../change.js';
import { badArguments, type Invocation } from '../command.js';
import type { Report } from '../report.js';

export const STRICT_FLAG = flag.boolean(
  'also fail if a service is stopped, is unverified or has a new warning, if a check can’t run, or if no file reads a key',
);

export const HOSTS_FLAG = flag.string("only the hosts whose names match, such as 'web-*,lb-?,!web-3'");

/** The value of a `--drain` that names no address. */
const PREVIOUS = 'previous';
export const DRAIN_TIMEOUT_MS = 300_000;

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until the daemon has rendered the change, and print the files'),
  fleet: flag.boolean('with --wait: wait for all hosts, not only for this one'),
  drain: flag.string(
    'like --wait --fleet, and then wait until no nginx or HAProxy uses the servers in the previous values, or those that follow an = sign: HOST:PORT,…',
    { bare: PREVIOUS },
  ),
  hosts: HOSTS_FLAG,
  'wait-timeout': flag.seconds('maximum time to wait with --wait; with --drain, the default is 5m', 30, {
    synonyms: ['timeout'],
  }),
  strict: STRICT_FLAG,
} satisfies FlagSet;

type WaitFlags = FlagValues<typeof WAIT_FLAGS> & Strictness;

type Origins = Readonly<Record<'drain' | 'wait-timeout', Origin>>;

export function validateWaitFlags(flags: WaitFlags, origins: Origins): void {
  const { hosts, drain, strict, check, 'wait-timeout': timeoutMs } = flags;
  // A variable of the shell that is unset must not turn the drain off.
  if (drain === '' && origins.drain !== 'default')
    throw badArguments('--drain= names no address: expected HOST:PORT');
  const [wait, fleet] = [flags.wait || drain !== '', flags.fleet || drain !== ''];
  if (strict && !wait && check !== true)
    throw badArguments(`--strict needs --wait${check === undefined ? '' : ' or --check'}`);
  if (fleet && !wait) throw badArguments('--fleet needs --wait');
  if (hosts !== '' && !fleet) throw badArguments('--hosts needs a wait for the fleet');
  if (timeoutMs !== WAIT_FLAGS['wait-timeout'].default && !wait)
    throw badArguments('--timeout and --wait-timeout need --wait; to limit a request, use --command-timeout');
}

export function previousIn(invocation: Invocation, ranges: readonly RangeSelector[]): ReadPrevious {
  return async (revision) => {
    const { readRanges } = await import('./bulk.js');
    return (await readRanges(await invocation.client(), ranges, revision)).pairs;
  };
}

/** Must be called before the write, so that nothing is stored if the hosts couldn't be asked afterwards. */
export async function prepareWait(
  invocation: Invocation,
  flags: WaitFlags,
  origins: Origins,
  readPrevious: ReadPrevious,
): Promise<WaitForChange> {
  const { wait, drain, hosts, 'wait-timeout': timeoutMs, ...strictness } = flags;
  if (drain !== '') {
    const settings = {
      named: drain === PREVIOUS ? undefined : drain,
      hosts,
      timeoutMs: origins['wait-timeout'] === 'default' ? DRAIN_TIMEOUT_MS : timeoutMs,
      strictness,
    };
    return await (await import('../drain/change.js')).prepareDrain(invocation, settings, readPrevious);
  }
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
