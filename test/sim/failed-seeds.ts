/** A seed that once found a bug, with its profile and a description of the bug. */
export interface FailedSeed {
  readonly seed: number;
  readonly profile: string;
  readonly bug: string;
}

/**
 * Regression seeds, which run every night. A change in how the simulator draws random numbers gives a seed another run;
 * keep the seeds anyway.
 */
export const FAILED_SEEDS: readonly FailedSeed[] = [
  {
    seed: 39,
    profile: 'crashes',
    bug: 'a process that was killed during its start had renamed the database without a directory sync, and a power loss undid that',
  },
  {
    seed: 78,
    profile: 'crashes',
    bug: 'the same for the data directory: its member was created again after the others had admitted it',
  },
  {
    seed: 84,
    profile: 'crashes',
    bug: 'the same, and it led to two leaders in one term',
  },
  { seed: 157, profile: 'crashes', bug: 'as 78' },
  { seed: 195, profile: 'crashes', bug: 'as 78' },
  {
    seed: 29,
    profile: 'clocks',
    bug: 'a deposed leader made the next one revoke a lease that it had renewed',
  },
  { seed: 32, profile: 'clocks', bug: 'as 29' },
  { seed: 37, profile: 'stale', bug: 'as 29' },
  {
    seed: 98_391,
    profile: 'membership',
    bug: 'a lagging member gave a joining one the ID of the member that had used its URL before',
  },
  {
    seed: 359_616_701_408,
    profile: 'clocks',
    bug: 'a member read its closed database when a peer called while it was stopping',
  },
  {
    seed: 105,
    profile: 'joins',
    bug: 'a follower passed a removal to the next leader after its client had given up',
  },
  {
    seed: 513,
    profile: 'rollouts',
    bug: 'a host that had not received a key joined the rollout of that key, because it was deleted again',
  },
  {
    seed: 17_983_000_000_557,
    profile: 'renderer',
    bug: 'the model expected a reload for an unchanged file that had left the service that ignored it',
  },
  {
    seed: 17_983_000_002_196,
    profile: 'renderer',
    bug: 'the model saw no cause for a reload when the key of a file that had been removed by hand was deleted',
  },
  {
    seed: 17_983_000_002_497,
    profile: 'renderer',
    bug: 'the model expected a group to remove the file of an item whose record was unreadable',
  },
  {
    seed: 594,
    profile: 'renderer',
    bug: 'a group was reloaded although only one of its interrupted files had been restored',
  },
  {
    seed: 853,
    profile: 'renderer',
    bug: 'a wait lost the warning of a file whose item had just been deleted',
  },
  {
    seed: 937,
    profile: 'renderer',
    bug: 'a runtime update counted although the service had just loaded an edit',
  },
  {
    seed: 9_083,
    profile: 'renderer',
    bug: 'a wait failed for a deleted item that had never read its key',
  },
  {
    seed: 2_014_871,
    profile: 'renderer',
    bug: 'an edited file was up to date while it was being paused',
  },
  {
    seed: 2_002_030,
    profile: 'renderer',
    bug: 'a wait succeeded although the service had failed to start with the file',
  },
  {
    seed: 1_026_616,
    profile: 'renderer',
    bug: 'a wait succeeded although a stalled file had not got its new definition',
  },
  {
    seed: 1_022_128,
    profile: 'renderer',
    bug: 'a record whose save had failed after the rename was taken for an old copy',
  },
  {
    seed: 1_016_266,
    profile: 'renderer',
    bug: 'the model expected an edit to be found in a file that was being reconciled',
  },
  {
    seed: 1_002_227,
    profile: 'renderer',
    bug: 'the model saw no cause for the reload of a retry that came during a reconcile',
  },
  {
    seed: 1_004_193,
    profile: 'renderer',
    bug: 'the model took a file for unverified that an edit had hidden from its verification',
  },
  {
    seed: 3_003_727,
    profile: 'renderer',
    bug: 'the file of an item that had come back was removed while the items were being updated',
  },
  {
    seed: 3_015_999,
    profile: 'renderer',
    bug: 'the model saw no cause for the reload of a file that went back to what its service had kept',
  },
  {
    seed: 3_017_343,
    profile: 'renderer',
    bug: 'the record of a file that was only reloaded was not saved again, so a restart reloaded once more',
  },
  {
    seed: 3_017_661,
    profile: 'renderer',
    bug: 'a wait succeeded too early if a load of conf.d had found its item',
  },
  {
    seed: 3_028_054,
    profile: 'renderer',
    bug: 'a failed verification replaced an edit that the service had loaded, and no reload followed',
  },
  {
    seed: 4_008_017,
    profile: 'renderer',
    bug: 'the model expected a reload to succeed while an edit by hand blocked the correction of its group',
  },
  {
    seed: 17_983_797_720_329,
    profile: 'renderer',
    bug: 'a swap that had failed left an edit in place, and the service was reloaded with it',
  },
  {
    seed: 17_984_444_075_950,
    profile: 'renderer',
    bug: 'after a restart, the due reload of a new item that was rolled back waited for the keys',
  },
  {
    seed: 17_984_476_492_789,
    profile: 'renderer',
    bug: 'the due reload of a removed item was lost if its for_each was renamed before a restart',
  },
  {
    seed: 62_005_060,
    profile: 'renderer',
    bug: 'the model took a retried removal for a rollback, and then ignored the real one',
  },
  {
    seed: 359_675_954_412,
    profile: 'crashes',
    bug: 'the simulated database opened with an unsynced batch, which a power loss then undid; LMDB never does',
  },
  {
    seed: 17_985_002_791_768,
    profile: 'renderer',
    bug: 'items that joined a group while it finished its journal made it reload the service of another group',
  },
  {
    seed: 17_985_002_793_146,
    profile: 'renderer',
    bug: 'the same reload loaded a file that the other group had swapped, but not yet verified',
  },
  {
    seed: 17_985_034_789_247,
    profile: 'renderer',
    bug: 'the reload after a rollback left out a file whose edit it had dropped, and was repeated for that file',
  },
  {
    seed: 17_985_184_412_771,
    profile: 'renderer',
    bug: 'the backoff grew only with each round of batches, so five files kept reloading a service that was down',
  },
  {
    seed: 17_985_214_851_928,
    profile: 'renderer',
    bug: 'a shutdown did not wait until the end of an expired pause was saved',
  },
  {
    seed: 1350,
    profile: 'renderer',
    bug: 'files that failed clearly only together reset their backoff with each round',
  },
  {
    seed: 407,
    profile: 'renderer',
    bug: 'a wait failed for an item that had been deleted earlier, while its group was busy',
  },
  {
    seed: 5004,
    profile: 'renderer',
    bug: 'a power loss brought back the copy of a removed item, which was then restored and never removed again',
  },
  {
    seed: 180,
    profile: 'renderer',
    bug: 'a service stayed stopped for the next process if its restart had failed after the stop',
  },
  {
    seed: 2450,
    profile: 'renderer',
    bug: 'a repair waited for the reload after its rollback, which the restored edit held up',
  },
  {
    seed: 4201,
    profile: 'renderer',
    bug: 'a service stayed stopped if a lookup of its process failed just after the stop of a restart',
  },
  {
    seed: 1749,
    profile: 'renderer',
    bug: 'a runtime update relied on a repeated reload that had met an edit',
  },
  {
    seed: 1838,
    profile: 'renderer',
    bug: 'a restart after a runtime update loaded files without their check',
  },
  {
    seed: 5790,
    profile: 'renderer',
    bug: 'no reload followed the rollback of a new file that somebody had loaded',
  },
  {
    seed: 5939,
    profile: 'renderer',
    bug: "a mount that hung for one service kept another's health from being checked",
  },
  { seed: 8395, profile: 'renderer', bug: 'the check of a removed file held up the reload after a rollback' },
  { seed: 7071542699, profile: 'renderer', bug: 'an edited file was up to date while its mount hung' },
  { seed: 7071547803, profile: 'renderer', bug: 'an edited file was up to date while its mount hung' },
  { seed: 66, profile: 'hooks', bug: 'a wait succeeded while the gap that stood for its change was held' },
  {
    seed: 687,
    profile: 'hooks',
    bug: 'after_files delivered the key of an item that was deleted before it had a file',
  },
  {
    seed: 1180,
    profile: 'hooks',
    bug: 'a wait reported the failure of another item, which had been deleted while its group was busy',
  },
  {
    seed: 1552,
    profile: 'hooks',
    bug: 'after_files waited for good for a file that had been forgotten with its item',
  },
  {
    seed: 1889,
    profile: 'hooks',
    bug: 'a gap was delivered while min_entries held deletions, and a key that returned was then left out',
  },
  {
    seed: 7071548524,
    profile: 'renderer',
    bug: 'a wait reported the failure of an unrelated file while the retry of that file was evaluated',
  },
  {
    seed: 1414308172,
    profile: 'hooks',
    bug: 'a wait succeeded because a guard released its change just after the wait had ended',
  },
  {
    seed: 1414308918,
    profile: 'hooks',
    bug: 'a wait succeeded before the run for a gap that a guard had held and released',
  },
  {
    seed: 2653,
    profile: 'renderer',
    bug: "the check_cmd of a removed file ran on its missing destination, and blocked its service's reload for ever",
  },
];
