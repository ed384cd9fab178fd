import { promises as dns, type SrvRecord } from 'node:dns';
import { ConfetdError, formatServerAddress, messageOf } from '../../lib/index.js';
import { type Clock, withTimeout } from '../../lib/io/index.js';

const MIN_LOOKUP_INTERVAL_MS = 2_000;
/** A DNS server that hangs must not delay the return to a known node for long. */
const MAX_LOOKUP_WAIT_MS = 500;

/** The SRV record that lists the nodes of a backend. */
export interface SrvSpec {
  readonly record: string;
  /** What precedes each `host:port`, such as `https://`. */
  readonly prefix: string;
}

export type LookupSrv = (record: string) => Promise<readonly SrvRecord[]>;

/** Resolves with the nodes of the last successful lookup; undefined if there was none. Never rejects. */
export type FindNodes = () => Promise<readonly string[] | undefined>;

/**
 * Returns the nodes of the record, preferred ones first (RFC 2782: lower priority, then higher weight).
 * @throws `source`, naming the record.
 */
export async function srvNodes(
  { record, prefix }: SrvSpec,
  lookup: LookupSrv = (name) => dns.resolveSrv(name),
): Promise<readonly string[]> {
  const records = await lookup(record).catch((error: unknown) => {
    throw new ConfetdError('source', `Cannot get nodes from SRV records: ${record}: ${messageOf(error)}`);
  });
  const nodes = records
    .toSorted((a, b) => a.priority - b.priority || b.weight - a.weight)
    .map(({ name, port }) => formatServerAddress({ host: name.replace(/\.$/, ''), port }))
    // The target `.` means that there is no such service.
    .filter((node) => /^[\w.:[\]-]+$/.test(node) && URL.canParse(`http://${node}`));
  if (nodes.length === 0)
    throw new ConfetdError('source', `Cannot get nodes from SRV records: ${record} names none`);
  return nodes.map((node) => prefix + node);
}

/** Returns the function that a backend calls after a node has failed. Frequent calls share one lookup. */
export function nodeFinder(
  srv: SrvSpec | undefined,
  clock: Clock,
  lookup?: LookupSrv,
): FindNodes | undefined {
  if (srv === undefined) return undefined;
  let nodes: readonly string[] | undefined;
  let nextLookupMs = Number.NEGATIVE_INFINITY;
  const lookUp = async (): Promise<void> => {
    nextLookupMs = Number.POSITIVE_INFINITY;
    nodes = await srvNodes(srv, lookup).catch(() => nodes);
    nextLookupMs = clock.monotonicMs() + MIN_LOOKUP_INTERVAL_MS;
  };
  return async () => {
    if (clock.monotonicMs() >= nextLookupMs) await withTimeout(clock, MAX_LOOKUP_WAIT_MS, lookUp());
    return nodes;
  };
}
