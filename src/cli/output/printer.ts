import type { GoJsonObject } from '../../lib/text/index.ts';
import type {
  AlarmResponse,
  DeleteRangeResponse,
  HashKVResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  MemberAddResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  StatusResponse,
  TxnResponse,
  WatchResponse,
} from '../../proto/generated/etcd_rpc.ts';
import { EXIT, ExitError } from '../exit-error.ts';

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly hash: HashKVResponse;
}

export interface EndpointHealth {
  readonly endpoint: string;
  readonly healthy: boolean;
  readonly tookMs: number;
  /** Empty if the endpoint is healthy. */
  readonly error: string;
}

/** A response that consists of a header and a few other fields, prepared for each output format. */
export interface Message {
  readonly header: ResponseHeader | undefined;
  /** The output of the `simple` format. */
  readonly text: Output;
  /** For `json`: the fields besides the header. */
  readonly json?: GoJsonObject;
  /** For `fields`: the lines after the header; undefined if etcdctl doesn't support the format. */
  readonly fields?: string | undefined;
}

/** A string is a message, whose control characters are replaced when it is written. A buffer is data, and stays raw. */
export type Output = string | Buffer;

/** One of etcdctl's output formats. Each method returns the complete output, including newlines. */
export interface Printer {
  put(response: PutResponse): Output;
  get(response: RangeResponse): Output;
  del(response: DeleteRangeResponse): Output;
  txn(response: TxnResponse): Output;
  watch(response: WatchResponse): Output;
  leaseGrant(response: LeaseGrantResponse): Output;
  leaseTimeToLive(response: LeaseTimeToLiveResponse, keys: boolean): Output;
  leaseKeepAlive(response: LeaseKeepAliveResponse): Output;
  leases(response: LeaseLeasesResponse): Output;
  memberList(response: MemberListResponse): Output;
  /** `name` is the name with which the new member will be started. */
  memberAdd(response: MemberAddResponse, name: string): Output;
  /** Formats the responses of `member remove`, `member update` and `member promote`; `change` is a phrase such as `removed from`. */
  memberChange(response: MemberListResponse, id: bigint, change: string): Output;
  alarm(response: AlarmResponse): Output;
  endpointStatus(statuses: readonly EndpointStatus[]): Output;
  endpointHashKv(hashes: readonly EndpointHash[]): Output;
  endpointHealth(healths: readonly EndpointHealth[]): Output;
  message(message: Message): Output;
}

/** Formats the response to one operation of a transaction; returns undefined for an unknown operation. */
export function formatTxnResponse(
  printer: Pick<Printer, 'put' | 'get' | 'del' | 'txn'>,
  { response }: ResponseOp,
): Output | undefined {
  switch (response?.$case) {
    case 'responsePut':
      return printer.put(response.value);
    case 'responseRange':
      return printer.get(response.value);
    case 'responseDeleteRange':
      return printer.del(response.value);
    case 'responseTxn':
      return printer.txn(response.value);
    case undefined:
      return undefined;
  }
}

/** Returns a printer method that fails, for responses that a format doesn't support. */
export function unsupported(format: string): () => never {
  return () => {
    throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
  };
}

/** Chooses by --write-out, for commands that have only a text and a JSON format. */
export function textOrJson<T>(format: string, text: T, json: T): T {
  if (format === 'simple' || format === 'table') return text;
  if (format === 'json') return json;
  return unsupported(format)();
}
