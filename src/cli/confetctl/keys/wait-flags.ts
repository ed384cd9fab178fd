import { type FlagSet, type FlagValues, flag, type Origin } from '../../../lib/flags/index.js';
import { messageOf } from '../../../lib/index.js';
import type { Strictness } from '../../../success/index.js';
import { ExitError, exitCodeOf, failure } from '../../exit-error.js';
import { goQuote } from '../../output/text.js';
import type { RangeSelector } from '../arguments.js';
import type { PlannedChange, ReadPrevious, RequestedChange, WaitForChange } from '../change.js';
import { badArguments, type Invocation } from '../command.js';
import { endpointHost, hostAt } from '../hosts/endpoint.js';

export const STRICT_FLAG = flag.boolean(
  'also fail if a service is stopped, is unverified or has a new warning, if a check can’t run or finds an edit by hand, if no file reads a key, if a list sync would undo the change, if del finds no key, or if HAProxy has a new server or a drained backend down',
);

export const HOST_FLAGS = {
  hosts: flag.string("wait only for the hosts whose names match, such as 'web-*,lb-?,!web-3'"),
  local: flag.boolean('wait only for the daemon that is asked, and for no other host'),
} satisfies FlagSet;

export type HostFlags = FlagValues<typeof HOST_FLAGS>;

export function validateHostFlags({ hosts, local }: HostFlags): void {
  if (local && hosts !== '') throw badArguments('--local and --hosts exclude each other');
}

/** The value of a `--drain` that names no address. */
const PREVIOUS = 'previous';
export const DRAIN_TIMEOUT_MS = 300_000;

/** Flags of all commands that change keys. */
export const WAIT_FLAGS = {
  wait: flag.boolean('wait until all hosts have applied the change'),
  drain: flag.string(
    'like --wait without waiting for hooks, and then wait until no nginx or HAProxy uses the servers that the keys held before; to name the servers, write --drain=HOST:PORT,…',
    { bare: PREVIOUS },
  ),
  ...HOST_FLAGS,
  timeout: flag.seconds('maximum time to wait with --wait; with --drain, the default is 5m', 30),
  strict: STRICT_FLAG,
} satisfies FlagSet;

type WaitFlags = FlagValues<typeof WAIT_FLAGS> & Strictness & { readonly list?: ReadonlyMap<string, string> };

type Origins = Readonly<Record<'drain' | 'timeout', Origin>>;

export function validateWaitFlags(flags: WaitFlags, origins: Origins): void {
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
  if (timeoutMs !== WAIT_FLAGS.timeout.default && !wait)
    throw badArguments('--timeout needs --wait; to limit a request, use --command-timeout');
}

export function previousIn(invocation: Invocation, ranges: readonly RangeSelector[]): ReadPrevious {
  return async (revision) => {
    const { readRanges } = await import('./bulk.js');
    return (await readRanges(await invocation.client(), ranges, revision)).pairs;
  };
}

/**
 * Must be called before the write, so that nothing is stored if the hosts couldn't be asked afterwards. Every error, of
 * this call and of the wait, says whether the change is stored.
 */
export async function prepareWait(
  invocation: Invocation,
  flags: WaitFlags,
  origins: Origins,
  planned: PlannedChange,
): Promise<WaitForChange> {
  if (!flags.wait && flags.drain === '') return () => Promise.resolve();
  const wait = await chooseWait(invocation, flags, origins, planned.readPrevious).catch(
    rethrowAfter('nothing was stored:'),
  );
  await checkListSyncs(invocation, flags, planned).catch(rethrowAfter('nothing was stored:'));
  const { enforceContract } = await import('../change.js');
  return async (report, change) => {
    const { unmatched = [] } = change;
    for (const key of unmatched)
      await invocation.deps.stderr(`warning: there is no key to delete at ${goQuote(key)}\n`);
    if (unmatched.length > 0)
      enforceContract(
        ['unmatched'],
        flags,
        (clause) => `${describeStored(change)} ${clause}: check the name of the key`,
      );
    await wait(report, { ...change, strict: flags.strict }).catch(rethrowAfter(describeStored(change)));
  };
}

/** Warns of a change that a list sync would undo. Refuses it with --strict, and with --drain, which wouldn't last. */
export async function checkListSyncs(
  invocation: Invocation,
  flags: Pick<WaitFlags, 'drain' | 'strict'>,
  planned: PlannedChange,
): Promise<void> {
  const { describeUndone, findUndone } = await import('./followed.js');
  const { enforceContract } = await import('../change.js');
  for (const undone of await findUndone(await invocation.client(), planned)) {
    if (flags.drain !== '') throw failure(describeUndone(undone));
    await invocation.deps.stderr(`warning: ${describeUndone(undone)}\n`);
    enforceContract(['undone'], flags, (clause) => clause);
  }
}

function describeStored({ revision, since }: RequestedChange): string {
  return since === undefined ? 'there was nothing to store, and' : `revision ${revision} is stored, but`;
}

function rethrowAfter(beginning: string): (error: unknown) => never {
  return (error) => {
    throw new ExitError(exitCodeOf(error), `${beginning} ${messageOf(error)}`);
  };
}

/** Like {@link prepareWait}, but the errors don’t say whether the change is stored. */
export async function chooseWait(
  invocation: Invocation,
  { drain, hosts, local, timeout: givenMs, list, ...strictness }: WaitFlags,
  origins: Origins,
  readPrevious: ReadPrevious,
): Promise<WaitForChange> {
  const timeoutMs = drain !== '' && origins.timeout === 'default' ? DRAIN_TIMEOUT_MS : givenMs;
  const plainWait = () => preparePlainWait(invocation, { hosts, local }, timeoutMs, strictness);
  if (drain === '') return await plainWait();
  const { prepareDrain } = await import('../drain/change.js');
  const named = drain === PREVIOUS ? undefined : drain;
  const settings = { named, list, hosts, local, timeoutMs, strictness };
  return await prepareDrain(invocation, settings, readPrevious, plainWait);
}

async function preparePlainWait(
  invocation: Invocation,
  { hosts, local }: HostFlags,
  timeoutMs: number,
  strictness: Strictness,
): Promise<WaitForChange> {
  const own = local ? await endpointHost(invocation) : await hostAt(await invocation.client());
  if (own !== undefined && (local || (own.isOnly && hosts === ''))) {
    const { awaitChange } = await import('../wait/one-daemon.js');
    const { judgeWait } = await import('../wait/judge.js');
    return async (report, change) =>
      judgeWait(invocation, report, await awaitChange(invocation, own.name, change, timeoutMs), strictness);
  }
  const fleet = await (await import('../hosts/request.js')).prepareWaitRequest(invocation, 'wait', hosts);
  const { awaitHosts, requestForChange } = await import('../hosts/wait.js');
  return (report, change) => {
    const request = requestForChange(change, hosts);
    return awaitHosts(invocation, report, { fleet, request, change, timeoutMs, strictness });
  };
}
