/**
 * Keeps the state valid when a deployment moves the confdir to the directory of its next release.
 *
 * A state directory describes its last run (`last-run.ts`), so that the next release can find it. Records and pauses
 * belong to absolute paths, so `follow.ts` renames those that have moved with the working directory. It never changes a
 * destination.
 */

export { followRelease } from './follow.ts';
export { parseLastRun } from './last-run.ts';
export { destinationOf, movedPath, recordedFiles, type StateReader } from './recorded-files.ts';
