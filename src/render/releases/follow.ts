import { join } from 'node:path';
import { ConfetdError, LAST_RUN_FILE, messageOf, type StateFileName } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { fieldsOf, parseJson } from '../../lib/text/index.ts';
import { configDirectory, load, type Resource } from '../confdir/index.ts';
import { SavedConfiguration } from '../desired/index.ts';
import { nameOf, type RenderFiles, type StateDirectory, sha256 } from '../disk/index.ts';
import type { Release, RunPlace } from '../model/index.ts';
import { formatLastRun, parseLastRun } from './last-run.ts';
import { destinationOf, movedPath, type RecordedFile, recordedFiles } from './recorded-files.ts';

const RECORD = '.json';
/** The record of a file that has stayed in an earlier release's directory. Only a return to that release reads it. */
const FORMER_RECORD = '.former';
const PAUSES: StateFileName = 'pauses';
const MAX_ALIASES = 32;

export interface FollowDeps {
  readonly directory: StateDirectory;
  readonly files: Pick<RenderFiles, 'read' | 'version'>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Makes this run the last one of the state directory, which must be locked, and not loaded yet. Can be repeated after a
 * crash. Fails with `data_dir`.
 */
export async function followRelease(deps: FollowDeps, release: Release): Promise<void> {
  const { directory, log } = deps;
  const { place } = release;
  const saved = await directory.readText(LAST_RUN_FILE).catch(() => undefined);
  const last = parseLastRun(saved) ?? release.previous ?? place;
  if (last.confdir !== place.confdir && last.cwd !== place.cwd)
    await moveState(deps, release, last).catch((cause: unknown) => {
      const message = `can't take over the state of ${last.confdir} in ${directory.path}: ${messageOf(cause)}`;
      throw new ConfetdError('data_dir', message, { cause });
    });
  // An earlier release may still run after its link was switched, and then no longer knows that link.
  const aliases = [...new Set([...last.aliases, ...place.aliases])].slice(-MAX_ALIASES);
  const text = formatLastRun({ ...place, aliases });
  if (text === saved) return;
  // A directory that is full or read-only is reported by the first write that a file needs.
  await directory
    .saveText(LAST_RUN_FILE, text)
    .catch((error: unknown) => log.debug({ error: messageOf(error) }, `${LAST_RUN_FILE} can't be saved`));
}

/** Gives the files with a relative `dest` the records and pauses that they had in the last run's working directory. */
async function moveState(deps: FollowDeps, release: Release, last: RunPlace): Promise<void> {
  const { directory, files } = deps;
  const { place } = release;
  const resources = await relativeResources(deps, release);
  const isDeclared = (record: RecordedFile, dest: string): boolean =>
    resources.some((resource) => destinationOf(resource, record) === dest);
  const save = (record: RecordedFile, extension: string): Promise<void> =>
    directory.saveText(nameOf(record.dest, extension), `${JSON.stringify(record)}\n`);

  for await (const record of recordedFiles(directory, FORMER_RECORD)) {
    const exists = (await files.version(record.dest)) !== 'missing';
    const isBack = isDeclared(record, record.dest);
    if (exists && isBack) await save(record, RECORD);
    if (!exists || isBack) await directory.remove(nameOf(record.dest, FORMER_RECORD));
  }

  const pauses = { ...fieldsOf(parseJson((await directory.readText(PAUSES)) ?? '')) };
  const movePause = async (from: string, to: string): Promise<void> => {
    if (from === to || pauses[from] === undefined) return;
    Object.assign(pauses, { [to]: pauses[from], [from]: undefined });
    await directory.saveText(PAUSES, JSON.stringify(pauses));
  };
  // A file that has never been written has no record.
  for (const { dest } of resources) await movePause(movedPath(dest, place, last), dest);

  for await (const record of recordedFiles(directory, RECORD)) {
    const next = withMovedSource(record, last, release);
    const dest = movedPath(record.dest, last, place);
    // The release may have edited the `dest`. One that begins with a variable may be absolute.
    const wasRelative = /^[^/$]/.test(record.applied?.declaration?.dest ?? '');
    if (dest === record.dest || !(wasRelative || isDeclared(record, dest))) {
      if (next !== record) await save(next, RECORD);
      continue;
    }
    await movePause(record.dest, dest);
    if (await isSameOrCopy(files, record, dest)) await save({ ...next, dest }, RECORD);
    await save(record, FORMER_RECORD);
    await directory.remove(nameOf(record.dest, RECORD));
  }
}

/** Files of keys that have moved with the release are the same source, so an item that they lack was deleted. */
function withMovedSource(record: RecordedFile, last: RunPlace, { place, keyPaths }: Release): RecordedFile {
  const { applied } = record;
  // The origin of such a source is the backend, a colon, and the paths with commas between them.
  const itemSource = applied?.itemSource?.replace(/(?<=[:,])\/[^,]+/g, (path) => {
    const moved = movedPath(path, last, place);
    return keyPaths.includes(moved) ? moved : path;
  });
  return applied === undefined || itemSource === applied.itemSource
    ? record
    : { ...record, applied: { ...applied, itemSource } };
}

/** Includes the last valid versions, which a daemon uses for the files of conf.d that have an error. */
async function relativeResources(
  { directory, clock, log }: FollowDeps,
  { place: { confdir, cwd }, loadOptions }: Release,
): Promise<readonly Resource[]> {
  const { resources } = await load(confdir, loadOptions);
  const { files } = await new SavedConfiguration(directory, join(confdir, 'templates'), log).load();
  const lastValid = configDirectory(confdir, loadOptions, clock).parseCopies(files);
  // Only a relative `dest` has the working directory as its workspace.
  return [...resources, ...lastValid.flatMap((file) => file.resources)].filter(
    ({ workspace }) => workspace === cwd,
  );
}

/** Whether a record describes the file at `dest` too. Any other file there would pass for an edit by hand. */
async function isSameOrCopy(
  files: FollowDeps['files'],
  record: RecordedFile,
  dest: string,
): Promise<boolean> {
  const [before, now] = await Promise.all(
    [record.dest, dest].map((path) => files.read(path).catch(() => undefined)),
  );
  if (now === undefined) return false;
  return before?.content.equals(now.content) === true || sha256(now.content) === record.applied?.sha256;
}
