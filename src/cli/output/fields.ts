import { formatDuration } from '../../lib/index.ts';
import { Event_EventType, type KeyValue } from '../../proto/generated/etcd_kv.ts';
import type { Member, ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import { alarmName } from '../../proto/index.ts';
import { hexId, hexLease } from './columns.ts';
import { type EndpointStatus, formatTxnResponse, type Printer, unsupported } from './printer.ts';
import { asLines, goQuote } from './text.ts';

type Value = string | number | bigint | boolean;

/**
 * One field per line, such as `"Revision" : 8`. Bytes and names are quoted as in Go. With `hex`, IDs are hexadecimal,
 * but keys and values are not.
 */
export function fieldsPrinter(hex: boolean): Printer {
  const id = (name: string, value: bigint, inHex = hexId): string =>
    fieldLine(name, hex ? inHex(value) : value);
  const printer: Printer = {
    put: ({ header, prevKv }) => formatHeader(header) + formatKeyValue('Prev', prevKv),
    get: ({ header, kvs, more, count }) =>
      formatHeader(header) +
      kvs.map((kv) => formatKeyValue('', kv)).join('') +
      fieldLine('More', more) +
      fieldLine('Count', count),
    del: ({ header, deleted, prevKvs }) =>
      formatHeader(header) +
      fieldLine('Deleted', deleted) +
      prevKvs.map((kv) => formatKeyValue('Prev', kv)).join(''),
    txn: ({ header, succeeded, responses }) =>
      formatHeader(header) +
      fieldLine('Succeeded', succeeded) +
      responses.map((op) => formatTxnResponse(printer, op) ?? '"Unknown" : \n').join(''),
    watch: ({ header, events }) =>
      formatHeader(header) +
      events
        .map(
          ({ type, kv, prevKv }) =>
            fieldLine('Type', type === Event_EventType.DELETE ? 'DELETE' : 'PUT') +
            formatKeyValue('Prev', prevKv) +
            formatKeyValue('', kv),
        )
        .join(''),
    leaseGrant: ({ header, ID, TTL }) =>
      formatHeader(header) + id('ID', ID, hexLease) + fieldLine('TTL', TTL),
    leaseTimeToLive: ({ header, ID, TTL, grantedTTL, keys }) =>
      formatHeader(header) +
      id('ID', ID, hexLease) +
      fieldLine('TTL', TTL) +
      fieldLine('GrantedTTL', grantedTTL) +
      keys.map((key) => fieldLine('Key', goQuote(key))).join(''),
    leaseKeepAlive: ({ header, ID, TTL }) =>
      formatHeader(header) + id('ID', ID, hexLease) + fieldLine('TTL', TTL),
    leases: ({ header, leases }) =>
      formatHeader(header) + leases.map(({ ID }) => id('ID', ID, hexLease)).join(''),
    memberList: ({ header, members }) => formatHeader(header) + asLines(members.map(member)),
    memberAdd: unsupported('fields'),
    memberChange: unsupported('fields'),
    alarm: ({ header, alarms }) =>
      (header === undefined ? '' : formatHeader(header)) +
      asLines(
        alarms.map(
          (alarm) => id('MemberID', alarm.memberID) + fieldLine('AlarmType', alarmName(alarm.alarm)),
        ),
      ),
    endpointStatus: (statuses) => asLines(statuses.map(status)),
    endpointHashKv: (hashes) =>
      asLines(
        hashes.map(
          ({ endpoint, hash }) =>
            formatHeader(hash.header) +
            fieldLine('Endpoint', goQuote(endpoint)) +
            fieldLine('Hash', hash.hash) +
            fieldLine('HashRevision', hash.hashRevision),
        ),
      ),
    endpointHealth: (healths) =>
      asLines(
        healths.map(
          ({ endpoint, healthy, tookMs, error }) =>
            fieldLine('Endpoint', goQuote(endpoint)) +
            fieldLine('Health', healthy) +
            fieldLine('Took', formatDuration(tookMs)) +
            fieldLine('Error', error),
        ),
      ),
    message: ({ header, fields }) =>
      fields === undefined ? unsupported('fields')() : formatHeader(header) + fields,
  };

  function formatHeader(header: ResponseHeader | undefined): string {
    return (
      id('ClusterID', header?.clusterId ?? 0n) +
      id('MemberID', header?.memberId ?? 0n) +
      // Responses about members and leases have no revision.
      (header?.revision ? fieldLine('Revision', header.revision) : '') +
      fieldLine('RaftTerm', header?.raftTerm ?? 0)
    );
  }

  function member({ ID, name, peerURLs, clientURLs, isLearner }: Member): string {
    return (
      id('ID', ID) +
      fieldLine('Name', goQuote(name)) +
      peerURLs.map((url) => fieldLine('PeerURL', goQuote(url))).join('') +
      clientURLs.map((url) => fieldLine('ClientURL', goQuote(url))).join('') +
      fieldLine('IsLearner', isLearner)
    );
  }

  function status({ endpoint, status: response }: EndpointStatus): string {
    return (
      formatHeader(response.header) +
      fieldLine('Version', goQuote(response.version)) +
      fieldLine('StorageVersion', goQuote(response.storageVersion)) +
      fieldLine('DBSize', response.dbSize) +
      fieldLine('DBSizeInUse', response.dbSizeInUse) +
      fieldLine('DBSizeQuota', response.dbSizeQuota) +
      fieldLine('Leader', response.leader) +
      fieldLine('IsLearner', response.isLearner) +
      fieldLine('RaftIndex', response.raftIndex) +
      fieldLine('RaftAppliedIndex', response.raftAppliedIndex) +
      fieldLine('Errors', `[${response.errors.join(' ')}]`) +
      fieldLine('Endpoint', goQuote(endpoint)) +
      fieldLine('DowngradeTargetVersion', goQuote(response.downgradeInfo?.targetVersion ?? '')) +
      fieldLine('DowngradeEnabled', response.downgradeInfo?.enabled ?? false)
    );
  }

  function formatKeyValue(prefix: string, kv: KeyValue | undefined): string {
    if (kv === undefined) return '';
    return (
      fieldLine(`${prefix}Key`, goQuote(kv.key)) +
      fieldLine(`${prefix}CreateRevision`, kv.createRevision) +
      fieldLine(`${prefix}ModRevision`, kv.modRevision) +
      fieldLine(`${prefix}Version`, kv.version) +
      fieldLine(`${prefix}Value`, goQuote(kv.value)) +
      id(`${prefix}Lease`, kv.lease, hexLease)
    );
  }

  return printer;
}

/** Formats one line of the `fields` format. The caller quotes strings. */
export function fieldLine(name: string, value: Value): string {
  return `"${name}" : ${value}\n`;
}
