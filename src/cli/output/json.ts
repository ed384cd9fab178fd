import { formatDuration } from '../../lib/index.js';
import type { GoJson, GoJsonObject } from '../../lib/text/index.js';
import type { Event, KeyValue } from '../../proto/generated/etcd_kv.js';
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
} from '../../proto/generated/etcd_rpc.js';
import { hexId } from './columns.js';
import { jsonLine, omitEmpty, snakeCase } from './json-line.js';
import type { Printer } from './printer.js';

/** How an ID is written. */
type IdForm = (id: bigint) => GoJson;

/** One JSON value per line, with the protobuf messages encoded as Go's encoding/json encodes etcd's structs. */
export function jsonPrinter(hex: boolean): Printer {
  return hex ? { ...printer, ...membersWith(hexId) } : printer;
}

/** Responses about members, with their IDs in this form. As in etcdctl, --hex changes no others. */
function membersWith(id: IdForm) {
  const list = ({
    header,
    member: added,
    members,
  }: MemberListResponse & Partial<MemberAddResponse>): string =>
    jsonLine(
      omitEmpty({
        header: head(header, id),
        member: added && member(added, id),
        members: members.map((each) => member(each, id)),
      }),
    );
  return { memberList: list, memberChange: list, memberAdd: list };
}

const printer: Printer = {
  put: (response) => jsonLine(put(response)),
  get: (response) => jsonLine(range(response)),
  del: (response) => jsonLine(deleted(response)),
  txn: (response) => jsonLine(txn(response)),
  watch: ({ header, events, compactRevision, canceled, created }) =>
    jsonLine({
      Header: head(header) ?? {},
      Events: events.map(event),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: created,
    }),
  leaseGrant: ({ header, ID, TTL, error }) => jsonLine({ ...head(header), ID, TTL, Error: error }),
  leaseTimeToLive: ({ header, ID, TTL, grantedTTL, keys }) =>
    jsonLine({
      ...head(header),
      id: ID,
      ttl: TTL,
      'granted-ttl': grantedTTL,
      keys: keys.length === 0 ? null : keys,
    }),
  leaseKeepAlive: ({ header, ID, TTL }) => jsonLine({ ...head(header), ID, TTL }),
  leases: ({ header, leases }) => jsonLine({ ...head(header), leases: leases.map(({ ID }) => ({ id: ID })) }),
  ...membersWith((id) => id),
  alarm: ({ header, alarms }) =>
    jsonLine(
      omitEmpty({
        header: head(header),
        alarms: alarms.map(({ memberID, alarm }) => omitEmpty({ memberID, alarm })),
      }),
    ),
  endpointStatus: (statuses) =>
    jsonLine(statuses.map((each) => ({ Endpoint: each.endpoint, Status: status(each.status) }))),
  endpointHashKv: (hashes) =>
    jsonLine(
      hashes.map(({ endpoint, hash }) => ({
        Endpoint: endpoint,
        HashKV: omitEmpty({
          header: head(hash.header),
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
  message: ({ header, json }) => jsonLine({ header: head(header), ...omitEmpty(json ?? {}) }),
};

function head(header: ResponseHeader | undefined, id: IdForm = (each) => each): GoJsonObject | undefined {
  if (header === undefined) return undefined;
  const { clusterId, memberId, revision, raftTerm } = header;
  return omitEmpty({ cluster_id: id(clusterId), member_id: id(memberId), revision, raft_term: raftTerm });
}

function pair(kv: KeyValue): GoJsonObject {
  return omitEmpty(snakeCase(kv, 'key', 'createRevision', 'modRevision', 'version', 'value', 'lease'));
}

function event({ type, kv, prevKv }: Event): GoJsonObject {
  return omitEmpty({ type, kv: kv && pair(kv), prev_kv: prevKv && pair(prevKv) });
}

function put({ header, prevKv }: PutResponse): GoJsonObject {
  return { header: head(header), prev_kv: prevKv && pair(prevKv) };
}

function range({ header, kvs, more, count }: RangeResponse): GoJsonObject {
  return omitEmpty({ header: head(header), kvs: kvs.map(pair), more, count });
}

function deleted({ header, deleted: count, prevKvs }: DeleteRangeResponse): GoJsonObject {
  return omitEmpty({ header: head(header), deleted: count, prev_kvs: prevKvs.map(pair) });
}

function txn({ header, succeeded, responses }: TxnResponse): GoJsonObject {
  const outcomes = responses.map((op) => ({ Response: operation(op) }));
  return omitEmpty({ header: head(header), succeeded, responses: outcomes });
}

function operation({ response: op }: ResponseOp): GoJson {
  switch (op?.$case) {
    case 'responsePut':
      return { response_put: put(op.value) };
    case 'responseRange':
      return { response_range: range(op.value) };
    case 'responseDeleteRange':
      return { response_delete_range: deleted(op.value) };
    case 'responseTxn':
      return { response_txn: txn(op.value) };
    case undefined:
      return null;
  }
}

function member({ ID, name, peerURLs, clientURLs, isLearner }: Member, id: IdForm): GoJsonObject {
  return omitEmpty({ ID: id(ID), name, peerURLs, clientURLs, isLearner });
}

function status({ header, downgradeInfo, ...rest }: StatusResponse): GoJsonObject {
  const downgrade = downgradeInfo && omitEmpty({ ...downgradeInfo });
  return omitEmpty({ header: head(header), ...rest, downgradeInfo: downgrade });
}
