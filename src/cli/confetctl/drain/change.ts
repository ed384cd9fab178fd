import { byteText, goQuote } from '../../../lib/text/index.js';
import type { KeyValue } from '../../../proto/generated/etcd_kv.js';
import type { Strictness } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { abbreviateList } from '../../progress.js';
import type { Change, ReadPrevious, WaitForChange } from '../change.js';
import type { Invocation } from '../command.js';
import { prepareRequest } from '../hosts/request.js';
import { requestForChange } from '../hosts/wait.js';
import { waitCommand } from '../hosts/wait-again.js';
import { addressesInValue, limited, parseAddressList } from './addresses.js';
import { awaitDrain } from './wait.js';

export interface DrainSettings {
  /** The value of `--drain=`; undefined if the addresses are those in the previous values. */
  readonly named: string | undefined;
  /** Whether a change may have no server to drain, as that of a command that is meant to be repeated. */
  readonly mayBeEmpty: boolean;
  readonly hosts: string;
  readonly timeoutMs: number;
  readonly strictness: Strictness;
}

/**
 * Fails, before anything is written, if a change has no server to drain, or if the hosts can't be asked. With
 * `mayBeEmpty`, such a change gets the plain wait of `prepareWait` instead.
 */
export async function prepareDrain(
  invocation: Invocation,
  { named, mayBeEmpty, hosts, timeoutMs, strictness }: DrainSettings,
  readPrevious: ReadPrevious,
  prepareWait: () => Promise<WaitForChange>,
): Promise<WaitForChange> {
  const given = named === undefined ? undefined : parseAddressList('--drain', named);
  const expected = await readPrevious(0);
  const isEmpty = (given ?? addressesIn(expected)).length === 0;
  if (isEmpty && !mayBeEmpty) throw failure(`${whyEmpty(expected)}: name the server with --drain=HOST:PORT`);
  const fleet = await prepareRequest(invocation, 'drain', hosts);
  if (isEmpty) {
    const wait = await prepareWait();
    return async (report, change) => {
      await report(`drained nothing: ${whyEmpty(expected)}\n`, { addresses: [] });
      await wait(report, change);
    };
  }

  return async (report, change) => {
    // Somebody may have written a key since it was read. The earlier revision is missing only after a compaction.
    const previous =
      change.since === undefined ? [] : await readPrevious(change.since - 1).catch(() => expected);
    const replaced = previous.filter(isReplacedBy(change));
    const addresses = given ?? addressesIn(replaced);
    if (addresses.length === 0)
      throw failure(
        `nothing is drained, because ${whyEmpty(replaced)}: name the server in ${waitCommand(invocation, { hosts, addresses: ['HOST:PORT'] })}`,
      );
    const others = given === undefined ? replaced.filter((pair) => addressesOf(pair).length === 0) : [];
    if (others.length > 0)
      await invocation.deps.stderr(
        `warning: nothing is drained for ${keysOf(others)}: the value wasn't an address\n`,
      );
    // The hosts need the keys of a range, to know which of their files the drain concerns.
    const withKeys = { ...change, deleted: change.deleted ?? replaced.map(({ key }) => key) };
    const request = { ...requestForChange(withKeys, hosts), addresses: [...addresses] };
    await awaitDrain(invocation, report, { fleet, request, change: withKeys, timeoutMs, strictness });
  };
}

function isReplacedBy({ written, deleted }: Change): (pair: KeyValue) => boolean {
  const keys = new Set([...written, ...(deleted ?? [])].map((key) => byteText(key)));
  return ({ key }) => deleted === undefined || keys.has(byteText(key));
}

function addressesIn(pairs: readonly KeyValue[]): readonly string[] {
  return limited(pairs.flatMap(addressesOf));
}

function whyEmpty(pairs: readonly KeyValue[]): string {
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
