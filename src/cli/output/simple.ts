import { formatDuration } from '../../lib/index.js';
import { Event_EventType, type KeyValue } from '../../proto/generated/etcd_kv.js';
import type { MemberAddResponse } from '../../proto/generated/etcd_rpc.js';
import { alarmName, type Columns, cellsOf, HASHES, hexId, hexLease, MEMBERS, STATUS } from './columns.js';
import { type Output, operation, type Printer, type SimpleOptions } from './printer.js';
import { asLines, goQuote, hexBytes } from './text.js';

/** The default format: keys and values on lines of their own, for people and shell loops. */
export function simplePrinter(options: SimpleOptions): Printer {
  const text = (bytes: Buffer): Output => (options.hex ? hexBytes(bytes) : bytes);
  const pair = (kv: KeyValue | undefined, valueOnly = options.valueOnly): Output[] => {
    if (kv === undefined) return ['\n', '\n'];
    return valueOnly ? [text(kv.value), '\n'] : [text(kv.key), '\n', text(kv.value), '\n'];
  };

  const printer: Printer = {
    put: ({ prevKv }) => join(['OK\n', ...(prevKv === undefined ? [] : pair(prevKv))]),
    get: ({ kvs }) => join(kvs.flatMap((kv) => pair(kv))),
    del: ({ deleted, prevKvs }) => join([`${deleted}\n`, ...prevKvs.flatMap((kv) => pair(kv))]),
    txn: ({ succeeded, responses }) =>
      join([
        succeeded ? 'SUCCESS\n' : 'FAILURE\n',
        ...responses.flatMap((op) => ['\n', operation(printer, op) ?? 'unexpected response\n']),
      ]),
    watch: ({ events }) =>
      join(
        events.flatMap(({ type, kv, prevKv }) => [
          `${type === Event_EventType.DELETE ? 'DELETE' : 'PUT'}\n`,
          ...(prevKv === undefined ? [] : pair(prevKv)),
          ...pair(kv),
        ]),
      ),
    leaseGrant: ({ ID, TTL }) => `lease ${hexLease(ID)} granted with TTL(${TTL}s)\n`,
    leaseTimeToLive: ({ ID, TTL, grantedTTL, keys }, withKeys) => {
      if (grantedTTL === 0 && TTL === -1) return `lease ${hexLease(ID)} already expired\n`;
      const head = `lease ${hexLease(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`;
      if (!withKeys) return `${head}\n`;
      const list = keys.flatMap((key, at) => (at === 0 ? [key] : [' ', key]));
      return join([`${head}, attached keys([`, ...list, '])\n']);
    },
    leaseKeepAlive: ({ ID, TTL }) => `lease ${hexLease(ID)} keepalived with TTL(${TTL})\n`,
    leases: ({ leases }) =>
      asLines([`found ${leases.length} leases`, ...leases.map(({ ID }) => hexLease(ID))]),
    memberList: ({ members }) => rows(MEMBERS, members),
    memberAdd: added,
    memberChange: ({ header }, id, change) =>
      `Member ${wideId(id)} ${change} cluster ${wideId(header?.clusterId)}\n`,
    alarm: ({ alarms }) =>
      alarms.map((alarm) => `memberID:${alarm.memberID} alarm:${alarmName(alarm)} \n`).join(''),
    endpointStatus: (statuses) => rows(STATUS, statuses),
    endpointHashKv: (hashes) => rows(HASHES, hashes),
    endpointHealth: (healths) =>
      healths
        .map(({ endpoint, healthy, tookMs, error }) =>
          healthy
            ? `${endpoint} is healthy: successfully committed proposal: took = ${formatDuration(tookMs)}\n`
            : `${endpoint} is unhealthy: failed to commit proposal: ${error}\n`,
        )
        .join(''),
    message: ({ text }) => text,
  };

  return printer;
}

/**
 * Prints the variables for starting the new member. Members that haven't started yet have no name, so they can't be
 * listed.
 */
function added({ header, member, members }: MemberAddResponse, name: string): string {
  const names = members.map((each) => ({ ...each, name: each.ID === member?.ID ? name : each.name }));
  const cluster = names
    .filter((each) => each.name !== '')
    .flatMap((each) => each.peerURLs.map((url) => `${each.name}=${url}`));
  return asLines([
    `Member ${wideId(member?.ID)} added${member?.isLearner ? ' as learner' : ''} to cluster ${wideId(header?.clusterId)}`,
    '',
    `ETCD_NAME=${goQuote(name)}`,
    `ETCD_INITIAL_CLUSTER=${goQuote(cluster.join(','))}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${goQuote(member?.peerURLs.join(',') ?? '')}`,
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
  ]);
}

/** Pads with spaces instead of leading zeros, like Go's %16x. */
function wideId(id = 0n): string {
  return hexId(id).padStart(16);
}

function rows<Item>(columns: Columns<Item>, items: readonly Item[]): string {
  return asLines(cellsOf(columns, items).map((row) => row.join(', ')));
}

function join(parts: readonly Output[]): Buffer {
  return Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'utf8') : part)));
}
