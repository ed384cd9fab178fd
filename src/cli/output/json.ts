import { formatDuration } from '../../lib/index.ts';
import type { GoJson, GoJsonObject } from '../../lib/text/index.ts';
import type { Event, KeyValue } from '../../proto/generated/etcd_kv.ts';
import type {
  DeleteRangeResponse,
  Member,
  MemberAddResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  StatusResponse,
  TxnResponse,
} from '../../proto/generated/etcd_rpc.ts';
import { hexId } from './columns.ts';
import { jsonLine, omitEmpty, snakeCase } from './json-line.ts';
import type { Printer } from './printer.ts';

/** Writes an ID as a number or in hex. */
type IdFormat = (id: bigint) => GoJson;

/** One JSON value per line, with the protobuf messages encoded as Go's encoding/json encodes etcd's structs. */
export function jsonPrinter(hex: boolean): Printer {
  return hex ? { ...printer, ...memberPrinters(hexId) } : printer;
}

/** Returns the printer methods for responses about members. As in etcdctl, --hex affects only these. */
function memberPrinters(id: IdFormat) {
  const list = ({
    header,
    member: added,
    members,
  }: MemberListResponse & Partial<MemberAddResponse>): string =>
    jsonLine(
      omitEmpty({
        header: headerJson(header, id),
        member: added && memberJson(added, id),
        members: members.map((listed) => memberJson(listed, id)),
      }),
    );
  return { memberList: list, memberChange: list, memberAdd: list };
}

const printer: Printer = {
  put: (response) => jsonLine(putJson(response)),
  get: (response) => jsonLine(rangeJson(response)),
  del: (response) => jsonLine(deleteRangeJson(response)),
  txn: (response) => jsonLine(txnJson(response)),
  watch: ({ header, events, compactRevision, canceled, created }) =>
    jsonLine({
      Header: headerJson(header) ?? {},
      Events: events.map(eventJson),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: created,
    }),
  leaseGrant: ({ header, ID, TTL, error }) => jsonLine({ ...headerJson(header), ID, TTL, Error: error }),
  leaseTimeToLive: ({ header, ID, TTL, grantedTTL, keys }) =>
    jsonLine({
      ...headerJson(header),
      id: ID,
      ttl: TTL,
      'granted-ttl': grantedTTL,
      keys: keys.length === 0 ? null : keys,
    }),
  leaseKeepAlive: ({ header, ID, TTL }) => jsonLine({ ...headerJson(header), ID, TTL }),
  leases: ({ header, leases }) =>
    jsonLine({ ...headerJson(header), leases: leases.map(({ ID }) => ({ id: ID })) }),
  ...memberPrinters((id) => id),
  alarm: ({ header, alarms }) =>
    jsonLine(
      omitEmpty({
        header: headerJson(header),
        alarms: alarms.map(({ memberID, alarm }) => omitEmpty({ memberID, alarm })),
      }),
    ),
  endpointStatus: (statuses) =>
    jsonLine(statuses.map((item) => ({ Endpoint: item.endpoint, Status: statusJson(item.status) }))),
  endpointHashKv: (hashes) =>
    jsonLine(
      hashes.map(({ endpoint, hash }) => ({
        Endpoint: endpoint,
        HashKV: omitEmpty({
          header: headerJson(hash.header),
          ...snakeCase(hash, 'hash', 'compactRevision', 'hashRevision'),
        }),
      })),
    ),
  endpointHealth: (healths) =>
    jsonLine(
      healths.map(({ endpoint, healthy, tookMs, error }) => ({
        endpoint,
        health: healthy,
        took: formatDuration(tookMs),
        error: error || undefined,
      })),
    ),
  message: ({ header, json }) => jsonLine({ header: headerJson(header), ...omitEmpty(json ?? {}) }),
};

function headerJson(
  header: ResponseHeader | undefined,
  id: IdFormat = (value) => value,
): GoJsonObject | undefined {
  if (header === undefined) return undefined;
  const { clusterId, memberId, revision, raftTerm } = header;
  return omitEmpty({ cluster_id: id(clusterId), member_id: id(memberId), revision, raft_term: raftTerm });
}

function keyValueJson(kv: KeyValue): GoJsonObject {
  return omitEmpty(snakeCase(kv, 'key', 'createRevision', 'modRevision', 'version', 'value', 'lease'));
}

function eventJson({ type, kv, prevKv }: Event): GoJsonObject {
  return omitEmpty({ type, kv: kv && keyValueJson(kv), prev_kv: prevKv && keyValueJson(prevKv) });
}

export function putJson({ header, prevKv }: PutResponse): GoJsonObject {
  return { header: headerJson(header), prev_kv: prevKv && keyValueJson(prevKv) };
}

function rangeJson({ header, kvs, more, count }: RangeResponse): GoJsonObject {
  return omitEmpty({ header: headerJson(header), kvs: kvs.map(keyValueJson), more, count });
}

export function deleteRangeJson({ header, deleted: count, prevKvs }: DeleteRangeResponse): GoJsonObject {
  return omitEmpty({ header: headerJson(header), deleted: count, prev_kvs: prevKvs.map(keyValueJson) });
}

export function txnJson({ header, succeeded, responses }: TxnResponse): GoJsonObject {
  const operations = responses.map((op) => ({ Response: operationJson(op) }));
  return omitEmpty({ header: headerJson(header), succeeded, responses: operations });
}

function operationJson({ response: op }: ResponseOp): GoJson {
  switch (op?.$case) {
    case 'responsePut':
      return { response_put: putJson(op.value) };
    case 'responseRange':
      return { response_range: rangeJson(op.value) };
    case 'responseDeleteRange':
      return { response_delete_range: deleteRangeJson(op.value) };
    case 'responseTxn':
      return { response_txn: txnJson(op.value) };
    case undefined:
      return null;
  }
}

function memberJson({ ID, name, peerURLs, clientURLs, isLearner }: Member, id: IdFormat): GoJsonObject {
  return omitEmpty({ ID: id(ID), name, peerURLs, clientURLs, isLearner });
}

function statusJson({ header, downgradeInfo, ...rest }: StatusResponse): GoJsonObject {
  const downgrade = downgradeInfo && omitEmpty({ ...downgradeInfo });
  return omitEmpty({ header: headerJson(header), ...rest, downgradeInfo: downgrade });
}
