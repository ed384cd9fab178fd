/** All that the differential test doesn't compare. Each exception names the beginning of its row in docs/reference/compatibility/etcd.md. */
import { Permission_Type } from '../../../src/proto/generated/etcd_auth.ts';
import { type Event, Event_EventType } from '../../../src/proto/generated/etcd_kv.ts';
import {
  type RangeRequest,
  type RequestOp,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type TxnRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { type Call, type Revisions, ROLES, type Step } from './request-generator.ts';
import { bytes, put, range } from './rpc.ts';
import { txn } from './txn-ops.ts';

/** Requests that are answered differently. */
interface Exception {
  readonly row: string;
  /** Changes such a request into a similar one, and returns any other as it is. */
  avoid(step: Step, revisions: Revisions): Step;
  /** Only the last step shows the difference. The examples run one after another on the same servers. */
  readonly example: readonly Step[];
}

const asRoot = (call: Call): Step => ({ ...call, caller: 'root' });
const compact = (revision: number) => asRoot({ kind: 'compact', request: { revision, physical: true } });
const hashKv = (revision: number) => asRoot({ kind: 'hashKv', request: { revision } });
const permit = (key: string, end: string) =>
  asRoot({
    kind: 'grantPermission',
    request: {
      name: ROLES[0],
      perm: { permType: Permission_Type.Read, key: bytes(key), rangeEnd: bytes(end) },
    },
  });

export const EXCEPTIONS: readonly Exception[] = [
  {
    row: 'limit with a sort target but no order',
    avoid: (step) =>
      mapRanges(step, (request) =>
        request.limit > 0 && request.sortTarget !== SortTarget.Key && request.sortOrder === SortOrder.None
          ? { ...request, sortOrder: SortOrder.Ascend }
          : request,
      ),
    example: [
      ...['c', 'b', 'a'].map((key) => asRoot({ kind: 'put', request: put(key) })),
      asRoot({
        kind: 'range',
        request: range('a', { rangeEnd: bytes('d'), limit: 1, sortTarget: SortTarget.Mod }),
      }),
    ],
  },
  {
    row: 'a negative revision of a range in a transaction',
    avoid: (step) =>
      step.kind === 'txn'
        ? mapRanges(step, (request) => ({ ...request, revision: Math.max(request.revision, 0) }))
        : step,
    example: [
      asRoot({
        kind: 'txn',
        request: txn({
          success: [{ request: { $case: 'requestRange', value: range('a', { revision: -2 }) } }],
        }),
      }),
    ],
  },
  {
    row: 'compaction at revision 0',
    avoid: (step, { compacted }) =>
      step.kind === 'compact' && step.request.revision === 0 && compacted === 0 ? compact(-1) : step,
    example: [compact(0), compact(0)],
  },
  {
    row: '`HashKV` at the revision of a compaction',
    avoid: (step, { compactions }) =>
      step.kind === 'hashKv' && compactions.includes(step.request.revision) ? hashKv(0) : step,
    example: [compact(2), compact(3), hashKv(3)],
  },
  {
    row: '`HashKV` at a negative revision',
    avoid: (step) => (step.kind === 'hashKv' && step.request.revision < 0 ? hashKv(0) : step),
    example: [hashKv(-1)],
  },
  {
    row: 'an empty range',
    avoid: (step) => ('request' in step && hasEmptyRange(step.request) ? asRoot(step) : step),
    example: [
      asRoot({
        kind: 'revokePermission',
        request: { role: ROLES[0], key: bytes('\0'), rangeEnd: bytes('\0') },
      }),
      permit('a', 'b'),
      permit('c', 'e'),
      { kind: 'range', caller: 'user', request: range('d', { rangeEnd: bytes('a') }) },
    ],
  },
];

/** The rows of all exceptions, including those that `history.ts` and `request-generator.ts` make. */
export const ROWS: readonly string[] = [
  ...EXCEPTIONS.map(({ row }) => row),
  'the number of `HashKV`',
  'a key that one transaction both deletes and puts',
  'granting a range again',
  'a watcher whose user loses the permission',
  'a progress request while a watcher is catching up',
  'a progress request after a compaction has ended a watcher',
  'responses of a watcher that is catching up',
];

export function avoidExceptions(step: Step, revisions: Revisions): Step {
  return EXCEPTIONS.reduce((changed, exception) => exception.avoid(changed, revisions), step);
}

/**
 * Reduces the events that a watcher has received from etcd to the last change of each key in each revision. `all` are
 * those of a watcher of everything, with previous values. The watcher gets previous values from `previousFrom` on.
 */
export function lastChanges(events: readonly Event[], all: readonly Event[], previousFrom: number): Event[] {
  const identify = ({ kv }: Event) => `${kv?.modRevision} ${kv?.key.toString('latin1')}`;
  const index = (list: readonly Event[]) => new Map(list.map((event) => [identify(event), event]));
  const [lastReceived, last, first] = [index(events), index(all), index(all.toReversed())];
  return events.flatMap((event) => {
    const id = identify(event);
    if (event !== lastReceived.get(id) || event.type !== last.get(id)?.type) return [];
    const followsDelete =
      event.type === Event_EventType.PUT && first.get(id)?.type === Event_EventType.DELETE;
    const hasPrevious = (event.kv?.modRevision ?? 0) >= previousFrom;
    return [followsDelete && hasPrevious ? { ...event, prevKv: first.get(id)?.prevKv } : event];
  });
}

function mapRanges(step: Step, change: (request: RangeRequest) => RangeRequest): Step {
  const mapOp = ({ request }: RequestOp): RequestOp => {
    if (request?.$case === 'requestRange') return { request: { ...request, value: change(request.value) } };
    return {
      request: request?.$case === 'requestTxn' ? { ...request, value: mapTxn(request.value) } : request,
    };
  };
  const mapTxn = ({ compare, success, failure }: TxnRequest): TxnRequest => ({
    compare,
    success: success.map(mapOp),
    failure: failure.map(mapOp),
  });
  if (step.kind === 'range') return { ...step, request: change(step.request) };
  return step.kind === 'txn' ? { ...step, request: mapTxn(step.request) } : step;
}

/** Whether a request has, at any depth, a range whose end isn't after its key. */
function hasEmptyRange(message: unknown): boolean {
  if (typeof message !== 'object' || message === null || Buffer.isBuffer(message)) return false;
  const { key, rangeEnd } = message as { key?: Buffer; rangeEnd?: Buffer };
  if (key === undefined || rangeEnd === undefined) return Object.values(message).some(hasEmptyRange);
  return rangeEnd.length > 0 && !rangeEnd.equals(bytes('\0')) && rangeEnd.compare(key) <= 0;
}
