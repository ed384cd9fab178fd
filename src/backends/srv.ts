import { ConfetdError, messageOf } from '../lib/index.ts';
import { type Clock, type Dns, srvAddresses, withTimeout } from '../lib/io/index.ts';
import { nodeDns } from '../lib/net/index.ts';

const MIN_LOOKUP_INTERVAL_MS = 2_000;
/** A DNS server that hangs must not delay the return to a known node for long. */
const MAX_LOOKUP_WAIT_MS = 500;

/** The SRV record that lists the nodes of a backend. */
export interface SrvSpec {
  readonly record: string;
  /** What precedes each `host:port`, such as `https://`. */
  readonly prefix: string;
}

/** Resolves with the nodes of the last successful lookup; undefined if there was none. Never rejects. */
export type FindNodes = () => Promise<readonly string[] | undefined>;

/**
 * Returns the nodes of the record, preferred ones first.
 * @throws `source`, naming the record.
 */
export async function srvNodes({ record, prefix }: SrvSpec, dns: Dns = nodeDns): Promise<readonly string[]> {
  const nodes = await srvAddresses(dns, record).catch((error: unknown) => {
    throw new ConfetdError('source', `Cannot get nodes from SRV records: ${record}: ${messageOf(error)}`);
  });
  if (nodes.length === 0)
    throw new ConfetdError(
      'source',
      `Cannot get nodes from SRV records: ${record} doesn't exist, or names none`,
    );
  return nodes.map((node) => prefix + node);
}

/** Returns the function that a backend calls after a node has failed. Frequent calls share one lookup. */
export function nodeFinder(srv: SrvSpec | undefined, clock: Clock, dns?: Dns): FindNodes | undefined {
  if (srv === undefined) return undefined;
  let nodes: readonly string[] | undefined;
  let nextLookupMs = Number.NEGATIVE_INFINITY;
  const lookUp = async (): Promise<void> => {
    nextLookupMs = Number.POSITIVE_INFINITY;
    nodes = await srvNodes(srv, dns).catch(() => nodes);
    nextLookupMs = clock.monotonicMs() + MIN_LOOKUP_INTERVAL_MS;
  };
  return async () => {
    if (clock.monotonicMs() >= nextLookupMs) await withTimeout(clock, MAX_LOOKUP_WAIT_MS, lookUp());
    return nodes;
  };
}
