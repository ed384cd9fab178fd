import { fails, type Strictness } from '../../../grading/index.ts';
import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { addressesInValue, byteText, goQuote, printableLine } from '../../../lib/text/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import type { HostFlags } from '../hosts/flags.ts';
import { prepareWaitRequest, selectHosts } from '../hosts/request.ts';
import type { Invocation } from '../invocation/command.ts';
import { waitCommand } from '../wait/again.ts';
import { requestForChange } from '../wait/all-hosts.ts';
import type { ReadPrevious, RequestedChange, WaitForChange } from '../wait/change.ts';
import { compareAddresses, limited, parseAddressList } from './addresses.ts';
import { examineGoneKeys } from './gone-keys.ts';
import { requestDrain } from './request.ts';
import { awaitDrain, nextSteps, whyUndrained } from './wait.ts';

export interface DrainSettings extends HostFlags {
  /** The value of `--drain=`; undefined if the addresses are those in the previous values. */
  readonly named: string | undefined;
  /** The keys and values of `apply`. That command is meant to be repeated, so it may have no server to drain. */
  readonly list: ReadonlyMap<string, string> | undefined;
  readonly timeoutMs: number;
  readonly strictness: Strictness;
}

/**
 * Fails, before anything is written, if a change has no server to drain, or if the hosts can't be asked. With
 * a `list`, such a change gets the plain wait of `prepareWait` instead.
 */
export async function prepareDrain(
  invocation: Invocation,
  { named, list, timeoutMs, strictness, ...selection }: DrainSettings,
  readReplaced: ReadPrevious,
  prepareWait: () => Promise<WaitForChange>,
): Promise<WaitForChange> {
  // A stored template names no server.
  const readPrevious: ReadPrevious = async (revision) =>
    (await readReplaced(revision)).filter(({ key }) => !byteText(key).startsWith(TEMPLATES_DIRECTORY));
  const given = named === undefined ? undefined : parseAddressList('--drain', named);
  const expected = await readPrevious(0);
  const addressesIn = (pairs: readonly KeyValue[]) => given ?? limited(compareAddresses(pairs, list).gone);
  const isEmpty = addressesIn(expected).length === 0;
  if (isEmpty && list === undefined)
    throw failure(`${whyEmpty(expected)}: name the server with --drain=HOST:PORT`);
  const hosts = await selectHosts(invocation, selection);
  const fleet = await prepareWaitRequest(invocation, 'drain', hosts);

  /**
   * A server that stays in the list with another value may still get requests, or may have got the weight 0. Only the load
   * balancers know which, so each such server is drained unless they still route to it.
   */
  async function drainKept(
    kept: readonly string[],
    change: RequestedChange,
    deadlineMs: number,
  ): Promise<void> {
    const { clock } = invocation.deps;
    for (const address of kept) {
      const request = { ...requestForChange(change, hosts), addresses: [address] };
      const remainingMs = Math.max(1, deadlineMs - clock.monotonicMs());
      const replies = await requestDrain(invocation, fleet, request, { timeoutMs: remainingMs });
      const isInService = replies.answered.some(({ answer }) => answer.state === 'routed');
      const problem = isInService ? undefined : whyUndrained(replies, timeoutMs);
      if (problem !== undefined)
        throw failure(
          [
            printableLine(`${address} may still be in use: ${problem}`),
            ...nextSteps(invocation, request, replies),
          ].join('\n'),
        );
      await invocation.deps.stderr(
        isInService
          ? `drained nothing for ${address}: it still gets requests\n`
          : `drained ${address}, which is listed but gets no requests\n`,
      );
    }
  }

  /** Runs a wait, and accounts for the previous values that it doesn't drain. */
  async function withUndrained(
    replaced: readonly KeyValue[],
    change: RequestedChange,
    wait: () => Promise<void>,
  ) {
    if (given !== undefined) return await wait();
    const { deps } = invocation;
    const deadlineMs = deps.clock.monotonicMs() + timeoutMs;
    const written = new Set(change.written.map((key) => byteText(key)));
    const others = replaced.filter((pair) => addressesOf(pair).length === 0);
    const deleted = others.filter(({ key }) => !written.has(byteText(key)));
    const warned = isEmpty ? deleted : others;
    if (warned.length > 0)
      await deps.stderr(`warning: nothing is drained for ${keysOf(warned)}: the value wasn't an address\n`);
    await wait();
    await drainKept(compareAddresses(replaced, list).kept, change, deadlineMs);
    if (deleted.length > 0 && fails('unconfirmed', 'drain', strictness))
      throw failure(`the drain of ${keysOf(deleted)} is unverified (--strict)`);
  }

  if (isEmpty) {
    const wait = await prepareWait();
    return async (report, change) => {
      await report(
        `${compareAddresses(expected, list).kept.length > 0 ? '' : 'drained nothing: '}${whyEmpty(expected)}\n`,
        { addresses: [], unverified: [] },
      );
      await withUndrained(expected, change, () => wait(report, { ...change, skipsHooks: true }));
    };
  }

  return async (report, change) => {
    // Somebody may have written a key since it was read. The earlier revision is missing only after a compaction.
    const previous =
      change.since === undefined ? [] : await readPrevious(change.since - 1).catch(() => expected);
    const replaced = previous.filter(isReplacedBy(change));
    const addresses = addressesIn(replaced);
    if (addresses.length === 0)
      throw failure(
        `nothing is drained, because ${whyEmpty(replaced)}: name the server in ${waitCommand(invocation, { hosts, addresses: ['HOST:PORT'] })}`,
      );
    const gone = given && (await examineGoneKeys(invocation, change, given));
    // The hosts need the keys of a range, to know which of their files the drain concerns.
    const deleted = change.deleted ?? [...replaced.map(({ key }) => key), ...(gone?.keys ?? [])];
    const withKeys = { ...change, deleted };
    const request = { ...requestForChange(withKeys, hosts), addresses: [...addresses] };
    await withUndrained(replaced, change, () =>
      awaitDrain(invocation, report, { fleet, request, change: withKeys, gone, timeoutMs, strictness }),
    );
  };
}

function isReplacedBy({ written, deleted }: RequestedChange): (pair: KeyValue) => boolean {
  const keys = new Set([...written, ...(deleted ?? [])].map((key) => byteText(key)));
  return ({ key }) => deleted === undefined || keys.has(byteText(key));
}

function whyEmpty(pairs: readonly KeyValue[]): string {
  if (pairs.some((pair) => addressesOf(pair).length > 0)) return 'no address has left the list';
  return pairs.length === 0
    ? 'no existing key is changed, so there is no previous value with an address'
    : `the previous value of ${keysOf(pairs)} isn't a TCP address`;
}

function addressesOf({ value }: KeyValue): readonly string[] {
  return addressesInValue(byteText(value));
}

function keysOf(pairs: readonly KeyValue[]): string {
  return abbreviateList(pairs.map(({ key }) => goQuote(byteText(key))));
}
