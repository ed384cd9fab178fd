import { formatDuration } from '../../lib/index.js';
import { Event_EventType, type KeyValue } from '../../proto/generated/etcd_kv.js';
import type { Member, ResponseHeader } from '../../proto/generated/etcd_rpc.js';
import { alarmName, hexId } from './columns.js';
import { type EndpointStatus, operation, type Printer, unsupported } from './printer.js';
import { asLines, goQuote } from './text.js';

type Value = string | number | bigint | boolean;

/** Lease IDs have leading zeros. */
const LEASE_DIGITS = 16;

/**
 * One field per line, such as `"Revision" : 8`. Bytes and names are quoted as in Go. With `hex`, IDs are hexadecimal,
 * but keys and values are as they are.
 */
export function fieldsPrinter(hex: boolean): Printer {
  const id = (name: string, value: bigint, digits = 0): string =>
    line(name, hex ? hexId(value).padStart(digits, '0') : value);
  const printer: Printer = {
    put: ({ header, prevKv }) => head(header) + pair('Prev', prevKv),
    get: ({ header, kvs, more, count }) =>
      head(header) + kvs.map((kv) => pair('', kv)).join('') + line('More', more) + line('Count', count),
    del: ({ header, deleted, prevKvs }) =>
      head(header) + line('Deleted', deleted) + prevKvs.map((kv) => pair('Prev', kv)).join(''),
    txn: ({ header, succeeded, responses }) =>
      head(header) +
      line('Succeeded', succeeded) +
      responses.map((op) => operation(printer, op) ?? '"Unknown" : \n').join(''),
    watch: ({ header, events }) =>
      head(header) +
      events
        .map(
          ({ type, kv, prevKv }) =>
            line('Type', type === Event_EventType.DELETE ? 'DELETE' : 'PUT') +
            pair('Prev', prevKv) +
            pair('', kv),
        )
        .join(''),
    leaseGrant: ({ header, ID, TTL }) => head(header) + id('ID', ID, LEASE_DIGITS) + line('TTL', TTL),
    leaseTimeToLive: ({ header, ID, TTL, grantedTTL, keys }) =>
      head(header) +
      id('ID', ID, LEASE_DIGITS) +
      line('TTL', TTL) +
      line('GrantedTTL', grantedTTL) +
      keys.map((key) => line('Key', goQuote(key))).join(''),
    leaseKeepAlive: ({ header, ID, TTL }) => head(header) + id('ID', ID, LEASE_DIGITS) + line('TTL', TTL),
    leases: ({ header, leases }) =>
      head(header) + leases.map(({ ID }) => id('ID', ID, LEASE_DIGITS)).join(''),
    memberList: ({ header, members }) => head(header) + asLines(members.map(member)),
    memberAdd: unsupported('fields'),
    memberChange: unsupported('fields'),
    alarm: ({ header, alarms }) =>
      (header === undefined ? '' : head(header)) +
      asLines(alarms.map((alarm) => id('MemberID', alarm.memberID) + line('AlarmType', alarmName(alarm)))),
    endpointStatus: (statuses) => asLines(statuses.map(status)),
    endpointHashKv: (hashes) =>
      asLines(
        hashes.map(
          ({ endpoint, hash }) =>
            head(hash.header) +
            line('Endpoint', goQuote(endpoint)) +
            line('Hash', hash.hash) +
            line('HashRevision', hash.hashRevision),
        ),
      ),
    endpointHealth: (healths) =>
      asLines(
        healths.map(
          ({ endpoint, healthy, tookMs, error }) =>
            line('Endpoint', goQuote(endpoint)) +
            line('Health', healthy) +
            line('Took', formatDuration(tookMs)) +
            line('Error', error),
        ),
      ),
    message: ({ header, fields }) => (fields === undefined ? unsupported('fields')() : head(header) + fields),
  };

  function head(header: ResponseHeader | undefined): string {
    return (
      id('ClusterID', header?.clusterId ?? 0n) +
      id('MemberID', header?.memberId ?? 0n) +
      // Responses about members and leases have no revision.
      (header?.revision ? line('Revision', header.revision) : '') +
      line('RaftTerm', header?.raftTerm ?? 0)
    );
  }

  function member({ ID, name, peerURLs, clientURLs, isLearner }: Member): string {
    return (
      id('ID', ID) +
      line('Name', goQuote(name)) +
      peerURLs.map((url) => line('PeerURL', goQuote(url))).join('') +
      clientURLs.map((url) => line('ClientURL', goQuote(url))).join('') +
      line('IsLearner', isLearner)
    );
  }

  function status({ endpoint, status: now }: EndpointStatus): string {
    return (
      head(now.header) +
      line('Version', goQuote(now.version)) +
      line('StorageVersion', goQuote(now.storageVersion)) +
      line('DBSize', now.dbSize) +
      line('DBSizeInUse', now.dbSizeInUse) +
      line('DBSizeQuota', now.dbSizeQuota) +
      line('Leader', now.leader) +
      line('IsLearner', now.isLearner) +
      line('RaftIndex', now.raftIndex) +
      line('RaftAppliedIndex', now.raftAppliedIndex) +
      line('Errors', `[${now.errors.join(' ')}]`) +
      line('Endpoint', goQuote(endpoint)) +
      line('DowngradeTargetVersion', goQuote(now.downgradeInfo?.targetVersion ?? '')) +
      line('DowngradeEnabled', now.downgradeInfo?.enabled ?? false)
    );
  }

  function pair(prefix: string, kv: KeyValue | undefined): string {
    if (kv === undefined) return '';
    return (
      line(`${prefix}Key`, goQuote(kv.key)) +
      line(`${prefix}CreateRevision`, kv.createRevision) +
      line(`${prefix}ModRevision`, kv.modRevision) +
      line(`${prefix}Version`, kv.version) +
      line(`${prefix}Value`, goQuote(kv.value)) +
      id(`${prefix}Lease`, kv.lease, LEASE_DIGITS)
    );
  }

  return printer;
}

export function line(name: string, value: Value): string {
  return `"${name}" : ${value}\n`;
}
