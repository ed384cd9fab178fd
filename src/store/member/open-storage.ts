import type { Log } from '../../lib/io/index.ts';
import { isRemoved } from '../cluster/index.ts';
import { Store } from '../mvcc/index.ts';
import { SEGMENT_BYTES, type Wal, type WalContents, type WalOptions } from '../wal/index.ts';
import {
  type DataDirectory,
  type OpenedLog,
  openDataDirectory,
  openLog,
} from './directory/data-directory.ts';
import { DiskMonitor } from './directory/disk-monitor.ts';
import { DiskReserve } from './directory/disk-reserve.ts';
import { removedError } from './directory/errors.ts';
import { forceNewCluster } from './directory/force-new-cluster.ts';
import { Halt } from './halt.ts';
import type { MemberOptions, StartMemberDeps } from './options.ts';
import { bootstrap } from './peers/bootstrap.ts';
import { requireSingleMember } from './peers/peer-listener.ts';

/** A member's open storage, and the objects to which it reports failures. */
export interface MemberStorage {
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly contents: WalContents;
  readonly store: Store;
  readonly diskMonitor: DiskMonitor;
  readonly reserve: DiskReserve;
  readonly halt: Halt;
}

/**
 * Opens the data directory, the log and the state, and checks that this member may start. Rejects like `startMember`.
 */
export async function openStorage(options: MemberOptions, deps: StartMemberDeps): Promise<MemberStorage> {
  const { clock, log, disk } = deps;
  const diskMonitor = new DiskMonitor(options.directory, log, options.walDirectory);
  const halt = new Halt();
  const reserve = new DiskReserve({
    disk,
    clock,
    path: `${options.directory}/member/reserve`,
    // By default that is twice as much as the changes that may wait in memory for the database.
    bytes: options.walSegmentBytes ?? SEGMENT_BYTES,
    onShort: (isShort) => diskMonitor.setFull('reserve', isShort),
    onFailure: (error) => halt.trigger(error),
  });
  using cleanUp = new DisposableStack();
  cleanUp.defer(() => reserve.close());
  const walOptions: WalOptions = {
    clock,
    ...(options.walSegmentBytes === undefined ? {} : { segmentBytes: options.walSegmentBytes }),
    ...(deps.walSynced === undefined ? {} : { onSync: deps.walSynced }),
    onDiskFull: (full, walDirectory) => diskMonitor.onWalFull(full, walDirectory),
    reserve,
  };
  const directory = await openDataDirectory(options, {
    ...deps,
    openBackend: (path, given) =>
      deps.openBackend(path, { ...given, onFailure: (error) => halt.trigger(error) }),
    reserve,
    walOptions,
    bootstrap: (directoryId) => bootstrap(options, deps, directoryId),
  });
  const opened = await openLog(directory, { disk, reserve, walOptions });
  if (opened.contents.tornBytes > 0) {
    log.warn(
      { bytes: opened.contents.tornBytes },
      'cut a torn record off the end of the WAL: it was never acknowledged',
    );
  }
  const store = Store.open({
    backend: opened.backend,
    clock,
    ...(options.applySliceRows === undefined ? {} : { sliceRows: options.applySliceRows }),
    onFailure: (error) => halt.trigger(error),
    onDiskFull: (full) => diskMonitor.setFull('state', full),
    runWrite: (write) => reserve.useForBatch(write),
    onStalled: (seconds) => diskMonitor.onStalled(seconds),
    ...(deps.stateWritten === undefined ? {} : { onWritten: deps.stateWritten }),
  });
  const contents = await checkMembership(log, options, directory, opened, store).catch(async (error) => {
    await opened.wal.close();
    await store.close();
    throw error;
  });
  cleanUp.move();
  return { directory, wal: opened.wal, contents, store, diskMonitor, reserve, halt };
}

/**
 * A removed member must not start again, nor one that its peers can't reach. With --force-new-cluster, the other members
 * are removed first.
 */
async function checkMembership(
  log: Log,
  options: MemberOptions,
  { identity }: DataDirectory,
  { wal, contents }: OpenedLog,
  store: Store,
): Promise<OpenedLog['contents']> {
  if (options.forceNewCluster) {
    log.warn(
      {},
      '--force-new-cluster: this member continues alone, and all others are removed from the cluster; omit the flag from now on, or members added later will be removed too',
    );
    const peerUrls = options.peerUrlsGiven ? options.peerUrls : undefined;
    return await forceNewCluster({ identity, wal, contents, store, peerUrls });
  }
  if (isRemoved(store.table('removedMembers'), identity.memberId)) throw removedError(identity.memberId);
  if (options.peerListener === 'none') requireSingleMember(identity.memberId, store, contents);
  return contents;
}
