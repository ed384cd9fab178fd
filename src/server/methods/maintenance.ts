import { ConfetdError, defer, etcdMessage } from '../../lib/index.ts';
import {
  AlarmRequest_AlarmAction,
  type MaintenanceService,
  type SnapshotResponse,
  type StatusResponse,
} from '../../proto/generated/etcd_rpc.ts';
import type { MemberService } from '../../store/index.ts';
import type { Snapshots } from '../../store/snapshot/index.ts';
import type { MemberGate, ServiceMethods } from './method.ts';
import type { ResponseHeaders } from './response-headers.ts';
import type { ApiVersions } from './versions.ts';

/** Size of one message of a snapshot: smaller ones are less efficient, and many clients accept at most 4 MiB. */
const BLOB_BYTES = 128 * 1024;

interface MaintenanceDeps {
  readonly member: MemberService;
  readonly gate: MemberGate;
  readonly headers: ResponseHeaders;
  readonly versions: ApiVersions;
  readonly snapshots: Pick<Snapshots, 'open'> | undefined;
}

/** The Maintenance service. Any user may read the status and the alarms; everything else requires root. */
export function maintenanceMethods({
  member,
  gate,
  headers,
  versions,
  snapshots,
}: MaintenanceDeps): ServiceMethods<typeof MaintenanceService> {
  return {
    alarm: gate.method({
      permission: ({ action }) => (action === AlarmRequest_AlarmAction.Get ? 'user' : 'root'),
      run: (request, principal) => member.alarm(request, principal),
    }),
    status: gate.method({
      permission: 'user',
      learner: () => true,
      run: async () => statusResponse(member, headers, versions),
    }),
    // As with moveLeader, the response has no header: etcdctl prints `{}`.
    defragment: gate.method({
      permission: 'root',
      run: async () => {
        await member.defragment();
        return { header: undefined };
      },
    }),
    hash: gate.method({
      permission: 'root',
      run: async () => ({ hash: (await member.hashKv(0)).hash, header: headers.now() }),
    }),
    hashKv: gate.method({
      permission: 'root',
      run: async ({ revision }) => {
        const { compactRevision, ...hashed } = await member.hashKv(revision);
        // The header has the current revision, whichever one is hashed; a store that was never compacted reports -1.
        return {
          ...hashed,
          header: headers.now(),
          compactRevision: compactRevision === 0 ? -1 : compactRevision,
        };
      },
    }),
    snapshot: gate.stream({
      permission: 'root',
      learner: true,
      run: (_request, _caller, signal) => snapshotBlobs(snapshots, versions, signal),
    }),
    moveLeader: gate.method({
      permission: 'root',
      linearizableAuth: true,
      run: async ({ targetID }) => {
        await member.moveLeader(targetID);
        return { header: undefined };
      },
    }),
    downgrade: gate.method({
      permission: 'root',
      run: async () => {
        throw new ConfetdError(
          'unimplemented',
          'confetd: downgrade is unsupported: install the previous version of confetd, or use --reported-version to report an older etcd',
        );
      },
    }),
  };
}

function statusResponse(
  member: MemberService,
  headers: ResponseHeaders,
  versions: ApiVersions,
): StatusResponse {
  const status = member.status();
  const leaderless = etcdMessage('noLeader');
  const errors = [...status.errors];
  if (status.leader === 0n && !errors.includes(leaderless)) errors.unshift(leaderless);
  return {
    header: headers.at(status.revision),
    version: versions.server,
    dbSize: status.dbSize,
    leader: status.leader,
    raftIndex: status.committedIndex,
    raftTerm: status.term,
    raftAppliedIndex: status.appliedIndex,
    errors,
    dbSizeInUse: status.dbSizeInUse,
    isLearner: status.isLearner,
    storageVersion: versions.storage ?? '',
    dbSizeQuota: status.dbSizeQuota,
    downgradeInfo: { enabled: false, targetVersion: '' },
  };
}

/** Yields a snapshot file in blobs, including the digest at its end. */
async function* snapshotBlobs(
  snapshots: Pick<Snapshots, 'open'> | undefined,
  { storage: version = '' }: Pick<ApiVersions, 'storage'>,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  if (snapshots === undefined)
    throw new ConfetdError('unimplemented', 'confetd: this member does not serve snapshots');
  const snapshot = await snapshots.open(signal);
  using _ = defer(() => snapshot.close());
  let remainingBytes = snapshot.bytes;
  for await (const chunk of snapshot.chunks()) {
    for (let at = 0; at < chunk.length; at += BLOB_BYTES) {
      const blob = chunk.subarray(at, at + BLOB_BYTES);
      remainingBytes -= blob.length;
      yield { header: undefined, remainingBytes, blob, version };
    }
  }
}
