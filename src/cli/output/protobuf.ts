import type { ResponseHeader as Header } from '../../proto/generated/etcd_rpc.js';
import {
  AlarmResponse,
  DeleteRangeResponse,
  MemberAddResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '../../proto/generated/etcd_rpc.js';
import { type Printer, unsupported } from './format.js';

/**
 * Writes the encoded messages without separators. For lease responses it writes only the header, as etcdctl 3.4 does.
 */
export const protobufPrinter: Printer = {
  put: (response) => PutResponse.encode(response).finish(),
  get: (response) => RangeResponse.encode(response).finish(),
  del: (response) => DeleteRangeResponse.encode(response).finish(),
  txn: (response) => TxnResponse.encode(response).finish(),
  watch: (response) => WatchResponse.encode({ ...response, watchId: 0n }).finish(),
  leaseGrant: ({ header }) => head(header),
  leaseTimeToLive: ({ header }) => head(header),
  leaseKeepAlive: ({ header }) => head(header),
  leases: ({ header }) => head(header),
  memberList: (response) => MemberListResponse.encode(response).finish(),
  memberAdd: (response) => MemberAddResponse.encode(response).finish(),
  memberChange: (response) => MemberListResponse.encode(response).finish(),
  alarm: (response) => AlarmResponse.encode(response).finish(),
  endpointStatus: unsupported('protobuf'),
  endpointHashKv: unsupported('protobuf'),
  endpointHealth: unsupported('protobuf'),
  message: ({ encoded }) => encoded,
};

function head(header: Header | undefined): Buffer {
  return header === undefined ? Buffer.alloc(0) : ResponseHeader.encode(header).finish();
}
