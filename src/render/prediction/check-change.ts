// Chooses the files that are checked together with those of a change. A file on disk may be behind its keys:
//
// - If the daemon has yet to apply a stored change, the file takes part with that change. So two changes that are checked
//   one after the other can't break a service together.
// - If its service has rejected it, it stays as it is, unless the change only works together with it. The daemon does the
//   same: see `reconcile/rules/retries.ts`.

import { fails } from '../../grading/index.ts';
import { withDeadline, withTimeout } from '../../lib/io/index.ts';
import type { Resource } from '../confdir/index.ts';
import { discard, type ManagedFile, sharingGroups, unredacted } from '../desired/index.ts';
import {
  findOtherHalves,
  hostSandbox,
  type PreviewFile,
  problemOf,
  readOnly,
  type Sandbox,
  without,
} from '../preview/index.ts';
import { changesetOf, groupKeyOf } from '../reconcile/index.ts';
import { isPending } from './concerned.ts';
import type { PredictedFile, Scenario } from './predicted-file.ts';
import { type Context, findHidden } from './request.ts';
import { examine, hasFailed, type Verdict } from './verdicts.ts';

/** The time for all commands. That of a wait ends before confetctl takes the endpoint for hung. */
const TIME_LIMITS_MS = { check: 60_000, wait: 10_000 };
/** How often a failed check is tried while the daemon replaces other files, and how long that is awaited in between. */
const MAX_ATTEMPTS = 3;
const RECONCILE_WAIT_MS = 2_000;
const MAX_LOGGED_KEYS = 20;
const MAX_LOGGED_KEY_LENGTH = 256;

type Verdicts = Map<string, Verdict>;
type Examine = (batch: readonly PreviewFile[]) => Promise<Verdicts>;

/** Returns a verdict for each file that the change would replace or remove. */
export async function checkChange(
  files: readonly PredictedFile[],
  scenario: Scenario,
  context: Context,
): Promise<Verdicts> {
  const { daemon, request, signal } = context;
  const { clock, controller } = daemon;
  const changed = files.filter(({ isChanged, reason }) => isChanged && reason === undefined);
  if (changed.length === 0) return new Map();
  const related = await findRelated(changed, context);
  const limitMs = TIME_LIMITS_MS[request.purpose === 'wait' ? 'wait' : 'check'];
  const sandbox = loggingSandbox(context);

  return await withDeadline(clock, limitMs, signal, async (timeLimit) => {
    const run: Examine = (batch) => {
      const proposal = {
        files: batch,
        previous: batch.map((file) => ({ ...file, content: file.observed?.file?.content })),
        untouched: without(related.files, batch),
        isChecked: () => true,
        secret: related.secret,
        redact: request.reveal ? unredacted : discard,
        skipsMissingPrograms: daemon.options.skipsUnavailable,
        revision: scenario.before.keys.revision,
      };
      return examine(proposal, sandbox, context, timeLimit);
    };
    const keys = new Set(changed.map(({ after }) => groupKeyOf(after.resource)));
    const dests = new Set(changed.map(({ after }) => after.resource.dest));
    const findBehind = () =>
      [...controller.files.behind].filter(
        ({ resource, dest }) =>
          keys.has(groupKeyOf(resource)) && !daemon.pauses.reason(dest) && !related.excluded.has(dest),
      );
    const renderOthers = async (others: readonly ManagedFile[]): Promise<readonly PreviewFile[]> => {
      const predict = (current: ManagedFile) => {
        // A slow file stays as it is on disk.
        const definition = daemon.definitions.get(current.dest) ?? current.definition;
        return scenario.run.predict(definition, scenario.after, {
          current,
          hasKeyChange: false,
          mayWait: () => false,
        });
      };
      const rendered = await Promise.all(others.filter(({ dest }) => !dests.has(dest)).map(predict));
      return rendered.filter((file) => problemOf(file) === undefined);
    };

    for (let attempt = 1; ; attempt++) {
      const behind = findBehind();
      const outcomes = new Map(behind.map((file) => [file, file.isDirty ? undefined : file.finished]));
      const pending = await renderOthers(behind.filter(isPending));
      const check = async (part: readonly PredictedFile[]): Promise<Verdicts> => {
        const own = part.map(({ after }) => after);
        const verdicts = await checkBatch([...own, ...pending], run, context, async () =>
          (await renderOthers(behind.filter((file) => !isPending(file)))).filter(differsFromDisk),
        );
        const reported = new Set(own.map(({ resource }) => resource.dest));
        for (const dest of verdicts.keys()) if (!reported.has(dest)) verdicts.delete(dest);
        if (request.purpose === 'wait')
          await markOldFailures(verdicts, part, pending, scenario, context, run);
        return verdicts;
      };
      const verdicts = await check(changed);
      // A file that fails without the change fails a shared command for all files, which would excuse the others.
      const working = changed.filter(({ current }) => current?.reason === undefined);
      const isExcused = ({ after }: PredictedFile) =>
        verdicts.get(after.resource.dest)?.problems.some((one) => one.isOld && fails(one, 'check'));
      if (working.length < changed.length && working.some(isExcused))
        for (const [dest, verdict] of await check(working)) verdicts.set(dest, verdict);
      // The daemon may have had somebody else's bad file in place for a moment, or be about to reject it.
      const wasBusy = [...behind, ...findBehind()].some(
        (file) => file.isDirty || outcomes.get(file) !== file.finished,
      );
      if (!wasBusy || attempt === MAX_ATTEMPTS || !verdicts.values().some(hasFailed)) return verdicts;
      const groups = new Set(findBehind().flatMap((file) => controller.groupOf(file) ?? []));
      const ends = [...groups].map((group) => group.exclusively(async () => {}));
      await withTimeout(clock, RECONCILE_WAIT_MS, Promise.all(ends));
    }
  });
}

/** No history records the proposed keys, so their names are logged before the first command. The values may be secret. */
function loggingSandbox({ daemon, request: { keys, requester }, sandbox }: Context): Sandbox {
  const run = sandbox ?? hostSandbox({ ...daemon, files: readOnly(daemon.files) }, { emulatesRoot: false });
  const names = keys.slice(0, MAX_LOGGED_KEYS).map(({ key }) => key.slice(0, MAX_LOGGED_KEY_LENGTH));
  let isLogged = false;
  return (...job) => {
    if (!isLogged)
      daemon.log.info({ ...requester, keys: names, count: keys.length }, 'checking proposed keys');
    isLogged = true;
    return run(...job);
  };
}

/** Only a change that doesn't pass alone pays for the renders of `findLagging`. */
async function checkBatch(
  own: readonly PreviewFile[],
  run: Examine,
  { daemon }: Context,
  findLagging: () => Promise<readonly PreviewFile[]>,
): Promise<Verdicts> {
  const changesets = new Set(own.map(({ resource }) => changesetOf(resource)));
  const isInseparable = ({ resource }: PreviewFile) => changesets.has(changesetOf(resource));
  const hasPassed = (verdict: Verdict | undefined) =>
    !hasFailed(verdict) && verdict?.check?.result !== 'unchecked';
  const isGrouped = own.some(({ resource }) => resource.groupName !== undefined);
  const alone = isGrouped ? undefined : await run(own);
  if (alone?.values().every(hasPassed)) return alone;

  const lagging = await findLagging();
  for (const { resource } of await findOtherHalves(daemon, own, lagging))
    changesets.add(changesetOf(resource));
  const batch = [...own, ...lagging.filter(isInseparable)];
  const verdicts = alone !== undefined && batch.length === own.length ? alone : await run(batch);

  const unpassed = batch.filter(({ resource }) => !hasPassed(verdicts.get(resource.dest)));
  for (const group of new Set(unpassed.map(({ resource }) => groupKeyOf(resource)))) {
    const isMember = ({ resource }: PreviewFile) => groupKeyOf(resource) === group;
    if (lagging.filter(isMember).every(isInseparable)) continue;
    const combined = await run([...own, ...lagging].filter(isMember));
    // If both attempts fail, the first one has the error of the change itself.
    if (combined.values().some(hasFailed)) continue;
    for (const [dest, verdict] of combined)
      if (hasPassed(verdict) || !hasFailed(verdicts.get(dest))) verdicts.set(dest, verdict);
  }

  // The lagging files aren't reported, so the failure of one is shown with the changed files that it holds back.
  for (const { resource: cause } of lagging) {
    const verdict = verdicts.get(cause.dest);
    if (verdict === undefined || !hasFailed(verdict)) continue;
    for (const { resource } of own)
      if (changesetOf(resource) === changesetOf(cause) && !hasFailed(verdicts.get(resource.dest)))
        verdicts.set(resource.dest, verdict);
  }
  return verdicts;
}

/**
 * A failure is old if the same sandbox has it without the change: the file may be broken by another key, or its command
 * may not work there. Another item of its `for_each` stands in for a new file.
 */
async function markOldFailures(
  verdicts: Verdicts,
  changed: readonly PredictedFile[],
  pending: readonly PreviewFile[],
  { run: dryRun, before }: Scenario,
  { daemon }: Context,
  run: Examine,
): Promise<void> {
  if (!verdicts.values().some(hasFailed)) return;
  const siblings = new Map<string | undefined, Promise<PreviewFile> | undefined>();
  const siblingOf = ({ item }: Resource) =>
    siblings.getOrInsertComputed(item?.of, () => {
      const current = [...daemon.controller.files].find(
        ({ resource, finished, reason }) => resource.item?.of === item?.of && finished && !reason,
      );
      return current && dryRun.predict(current.definition, before, { current, hasKeyChange: false });
    });
  const old = await Promise.all(
    changed.map(async (file) => (await file.before()) ?? siblingOf(file.after.resource)),
  );
  const rendered = old.flatMap((file) => (file && problemOf(file) === undefined ? file : []));
  const batch = new Map([...pending, ...rendered].map((file) => [file.resource.dest, file]));
  const baseline = await run([...batch.values()]);
  for (const [index, { after }] of changed.entries()) {
    const [file, verdict] = [old[index], verdicts.get(after.resource.dest)];
    if (file === undefined || verdict === undefined) continue;
    const known = baseline.get(file.resource.dest);
    const isOld = (code: string): boolean => {
      const isKnown = known?.problems.some(({ reason }) => reason.code === code) === true;
      // Whatever else is wrong with a file, the change must not take its last server.
      if (code === 'LastServerRemoved') return isKnown;
      // A conflict is found without the check, so a check that already fails is no excuse for it.
      return problemOf(file) !== undefined || (code === 'ServiceConflict' ? isKnown : hasFailed(known));
    };
    const problems = verdict.problems.map((problem) => ({ ...problem, isOld: isOld(problem.reason.code) }));
    verdicts.set(after.resource.dest, { ...verdict, problems });
  }
}

/** The files that a check of the `changed` ones may read, and those that its output must not quote. */
async function findRelated(changed: readonly PredictedFile[], { daemon, request }: Context) {
  const groups = new Set(changed.flatMap(({ after }) => sharingGroups(after.resource)));
  const declared = (daemon.loader.configuration?.resources ?? []).filter((resource) =>
    sharingGroups(resource).some((group) => groups.has(group)),
  );
  const names = new Set(declared.map(({ name }) => name));
  const resources = [...daemon.controller.files]
    .map(({ resource }) => resource)
    .filter(({ name, item }) => names.has(item?.of ?? name));
  const files = resources.map((resource) => ({
    resource,
    isSensitive: daemon.sensitivity.isSensitive(resource),
  }));
  // As in the status, a `for_each` stands for all of its items: the files of earlier ones may still be on the disk.
  const own = changed.map(({ after }) => after.resource);
  const hidden = await findHidden([...declared, ...own], request);
  const sensitive = files.filter(({ isSensitive }) => isSensitive).map(({ resource }) => resource);
  const keptSensitive = declared.filter(({ forEach, sensitive }) => forEach?.prune === false && sensitive);
  // Whether a dry run passes must not depend on keys that the caller may not read.
  const unseen = request.isForWrite ? [] : await findHidden(resources, request);
  const excluded = new Set(unseen.map(({ dest }) => dest));
  return {
    files: files.filter(({ resource }) => !excluded.has(resource.dest)),
    excluded,
    secret: [...hidden, ...unseen, ...sensitive, ...keptSensitive],
  };
}

function differsFromDisk({ content, observed }: PreviewFile): boolean {
  const onDisk = observed?.file?.content;
  return content === undefined || onDisk === undefined ? content !== onDisk : !content.equals(onDisk);
}
