import { formatDuration } from '../../lib/index.ts';
import { Event_EventType, type KeyValue } from '../../proto/generated/etcd_kv.ts';
import type { MemberAddResponse } from '../../proto/generated/etcd_rpc.ts';
import { alarmName } from '../../proto/index.ts';
import { joinList } from '../peer-urls.ts';
import {
  type Columns,
  HASH_COLUMNS,
  hexId,
  hexLease,
  MEMBER_COLUMNS,
  STATUS_COLUMNS,
  tableRows,
} from './columns.ts';
import { formatTxnResponse, type Output, type Printer } from './printer.ts';
import { asLines, goQuote, hexBytes } from './text.ts';

/** The default format: keys and values on lines of their own, for people and shell loops. */
export function simplePrinter({ hex, valueOnly }: Readonly<Record<'hex' | 'valueOnly', boolean>>): Printer {
  const text = (bytes: Buffer): Output => (hex ? hexBytes(bytes) : bytes);
  const keyValue = (kv: KeyValue | undefined): Output[] => {
    if (kv === undefined) return ['\n', '\n'];
    return valueOnly ? [text(kv.value), '\n'] : [text(kv.key), '\n', text(kv.value), '\n'];
  };

  const printer: Printer = {
    put: ({ prevKv }) => join(['OK\n', ...(prevKv === undefined ? [] : keyValue(prevKv))]),
    get: ({ kvs }) => join(kvs.flatMap((kv) => keyValue(kv))),
    del: ({ deleted, prevKvs }) => join([`${deleted}\n`, ...prevKvs.flatMap((kv) => keyValue(kv))]),
    txn: ({ succeeded, responses }) =>
      join([
        succeeded ? 'SUCCESS\n' : 'FAILURE\n',
        ...responses.flatMap((op) => ['\n', formatTxnResponse(printer, op) ?? 'unexpected response\n']),
      ]),
    watch: ({ events }) =>
      join(
        events.flatMap(({ type, kv, prevKv }) => [
          `${type === Event_EventType.DELETE ? 'DELETE' : 'PUT'}\n`,
          ...(prevKv === undefined ? [] : keyValue(prevKv)),
          ...keyValue(kv),
        ]),
      ),
    leaseGrant: ({ ID, TTL }) => `lease ${hexLease(ID)} granted with TTL(${TTL}s)\n`,
    leaseTimeToLive: ({ ID, TTL, grantedTTL, keys }, withKeys) => {
      if (grantedTTL === 0 && TTL === -1) return `lease ${hexLease(ID)} already expired\n`;
      const summary = `lease ${hexLease(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`;
      if (!withKeys) return `${summary}\n`;
      const list = keys.flatMap((key, index) => (index === 0 ? [key] : [' ', key]));
      return join([`${summary}, attached keys([`, ...list, '])\n']);
    },
    leaseKeepAlive: ({ ID, TTL }) => `lease ${hexLease(ID)} keepalived with TTL(${TTL})\n`,
    leases: ({ leases }) =>
      asLines([`found ${leases.length} leases`, ...leases.map(({ ID }) => hexLease(ID))]),
    memberList: ({ members }) => commaSeparatedRows(MEMBER_COLUMNS, members),
    memberAdd: formatMemberAdd,
    memberChange: ({ header }, id, change) =>
      `Member ${paddedId(id)} ${change} cluster ${paddedId(header?.clusterId)}\n`,
    alarm: ({ alarms }) =>
      alarms.map((alarm) => `memberID:${alarm.memberID} alarm:${alarmName(alarm.alarm)} \n`).join(''),
    endpointStatus: (statuses) => commaSeparatedRows(STATUS_COLUMNS, statuses),
    endpointHashKv: (hashes) => commaSeparatedRows(HASH_COLUMNS, hashes),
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

/** Prints the variables for starting the new member. */
function formatMemberAdd(response: MemberAddResponse, name: string): string {
  const { header, member } = response;
  return asLines([
    `Member ${paddedId(member?.ID)} added${member?.isLearner ? ' as learner' : ''} to cluster ${paddedId(header?.clusterId)}`,
    '',
    `ETCD_NAME=${goQuote(name)}`,
    `ETCD_INITIAL_CLUSTER=${goQuote(joinList(response, name))}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${goQuote(member?.peerURLs.join(',') ?? '')}`,
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
  ]);
}

/** Pads with spaces instead of leading zeros, like Go's %16x. */
function paddedId(id = 0n): string {
  return hexId(id).padStart(16);
}

function commaSeparatedRows<Item>(columns: Columns<Item>, items: readonly Item[]): string {
  return asLines(tableRows(columns, items).map((row) => row.join(', ')));
}

function join(parts: readonly Output[]): Buffer {
  return Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'utf8') : part)));
}
