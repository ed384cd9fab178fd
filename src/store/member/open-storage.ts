import type { Log } from '../../lib/io/index.js';
import { isRemoved } from '../cluster/index.js';
import { Store } from '../mvcc/index.js';
import type { Wal, WalContents, WalOptions } from '../wal/index.js';
import { type DataDirectory, openDataDirectory } from './directory/data-directory.js';
import { FullDisk } from './directory/disk-monitor.js';
import { removedError } from './directory/errors.js';
import { forceNewCluster } from './directory/force-new-cluster.js';
import { type OpenLog, openLog } from './directory/open-log.js';
import { Halt } from './halt.js';
import type { MemberOptions, MemberPorts } from './options.js';
import { requireLoneMember } from './peers/peer-listener.js';

/** What was found on the disk, and the parts that watch over it. */
export interface Opened {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly contents: WalContents;
  readonly store: Store;
  readonly fullDisk: FullDisk;
  readonly halt: Halt;
}

/**
 * Opens the data directory, the log and the state, and checks that this member may start. Fails as `startMember` does.
 */
export async function openState(options: MemberOptions, ports: MemberPorts): Promise<Opened> {
  const { clock, log, disk } = ports;
  const fullDisk = new FullDisk(options.directory, log);
  const walOptions: WalOptions = {
    clock,
    ...(options.walSegmentBytes === undefined ? {} : { segmentBytes: options.walSegmentBytes }),
    ...(ports.walSynced === undefined ? {} : { onSync: ports.walSynced }),
    onDiskFull: (full, walDirectory) => fullDisk.log(full, walDirectory),
  };
  const directory = await openDataDirectory(options, { ...ports, walOptions });
  const opened = await openLog(directory, disk, walOptions);
  if (opened.contents.tornBytes > 0) {
    log.warn(
      { bytes: opened.contents.tornBytes },
      'cut a torn record off the end of the WAL: it was never acknowledged',
    );
  }
  const halt = new Halt();
  const store = Store.open({
    backend: opened.backend,
    clock,
    ...(options.applySliceRows === undefined ? {} : { sliceRows: options.applySliceRows }),
    onFailure: (error) => halt.because(error),
    onDiskFull: (full) => fullDisk.state(full),
    onStalled: (seconds) => fullDisk.stalled(seconds),
    ...(ports.stateWritten === undefined ? {} : { onWritten: ports.stateWritten }),
  });
  const contents = await checkMembership(log, options, directory, opened, store).catch(async (error) => {
    await opened.wal.close();
    await store.close();
    throw error;
  });
  return { options, ports, directory, wal: opened.wal, contents, store, fullDisk, halt };
}

/**
 * A removed member must not start again, nor one that its peers can't reach. With --force-new-cluster, the other members
 * are removed first.
 */
async function checkMembership(
  log: Log,
  options: MemberOptions,
  { identity }: DataDirectory,
  { wal, contents }: OpenLog,
  store: Store,
): Promise<OpenLog['contents']> {
  if (options.forceNewCluster) {
    log.warn(
      {},
      '--force-new-cluster: this member continues alone, and all others are removed from the cluster; omit the flag from now on, or members added later will be removed too',
    );
    const peerUrls = options.peerUrlsGiven ? options.peerUrls : undefined;
    return await forceNewCluster({ identity, wal, contents, store, peerUrls });
  }
  if (isRemoved(store.table('removedMembers'), identity.memberId)) throw removedError(identity.memberId);
  if (options.peerListener === 'none') requireLoneMember(identity.memberId, store, contents);
  return contents;
}
