// Whether this host's templates would reject a value, before it is stored.

import { type Mirror, type ProposedKey, updatesOf } from '../../backends/index.ts';
import type { RejectedValue } from '../../proto/generated/render.ts';
import { type Resource, templateId } from '../confdir/index.ts';
import {
  type FileRenderer,
  findOwnRefusal,
  itemAbove,
  itemKeyOf,
  type ManagedFile,
  Postponed,
  type RenderInput,
  strictest,
  type Trial,
} from '../desired/index.ts';
import { countKeys } from '../key-loss/index.ts';
import { findLastServers, type TriedFile } from './last-servers.ts';
import type { DaemonParts } from './parts.ts';

const UNNAMED_BACKEND = 'an upstream or backend is in use, and has no server left';
const LAST_VALID =
  'the template on disk has an error (see confetctl status), so its last valid version was used: ';

type Template = RenderInput['template'];

export interface Rejection extends RejectedValue {
  /** Set if the change would create the file: what decides who may see it. */
  readonly newFile?: { readonly subtrees: readonly string[]; readonly isPrivate?: boolean };
}

/**
 * Runs the templates that may read the keys of a change. Returns the values that would be read as syntax, the
 * validations that reject a value which no other validation accepts, and the last servers that would be removed.
 */
export async function findRejections(
  change: readonly ProposedKey[],
  parts: DaemonParts,
  reveal: boolean,
): Promise<readonly Rejection[]> {
  const { clock, loader, mirror, sensitivity } = parts;
  const [oldKeys, keys] = [mirror.clone(), mirror.clone()];
  // Only the keys that templates can see have a name.
  const names = keys.apply({ revision: keys.revision, changes: updatesOf(change), committedAtMs: 0 });
  const written = [...names].filter((name) => keys.get(name) !== undefined);
  const accepted = new Set<string>();
  const rejections: Rejection[] = [];
  /** The templates whose other files aren't tried, since each could take the whole timeout too. */
  const timedOut = new Set<Template>();
  const tried: (TriedFile & { readonly reject: (text: string) => Promise<Rejection> })[] = [];
  for await (const { resource, template, renderer, mayWait, ...file } of filesToTry(names, parts)) {
    if (resource === undefined || resource.absent || template === undefined) continue;
    const isBroken = loader.errors.some(({ templates }) => templates?.has(templateId(resource)));
    const rejection = (key: string, problem: string): Rejection => ({
      ...file,
      dest: resource.dest,
      template: resource.src,
      key,
      problem: isBroken ? LAST_VALID + problem : problem,
    });
    if ('newFile' in file) await renderer.learnSyntax({ resource, keys });
    const input = { resource, template, keys };
    const trial = await tryWhenDue(renderer, input, { mayWait, timedOut }, parts);
    if (trial === undefined) continue;
    for (const lookups of trial.lookups)
      for (const key of written)
        for (const problem of lookups.validate(key, keys.get(key)?.value ?? ''))
          if (problem === undefined) accepted.add(key);
          else rejections.push(rejection(key, problem));
    const before = () =>
      'newFile' in file ? undefined : renderer.tryKeys({ ...input, keys: oldKeys }, timedOut.has(template));
    const isRedacted = async (): Promise<boolean> => {
      const secrecy = strictest(...trial.lookups.map((lookups) => lookups.secrecy));
      return !reveal && (await sensitivity.wouldBeSensitive(resource, secrecy));
    };
    if (trial.refused.length > 0) {
      const problem = findOwnRefusal(before(), trial, written, await isRedacted());
      if (problem !== undefined) rejections.push(rejection('', problem));
    }
    if (resource.service?.driver !== undefined && parts.policy.runsCommands)
      tried.push({
        resource,
        after: textWith(keys, resource, trial.text),
        before: () => before()?.text,
        reject: async (text) => {
          const problem = (await isRedacted()) ? UNNAMED_BACKEND : text;
          return { ...rejection('', problem), isLastServer: true };
        },
      });
    await clock.yield();
  }
  for (const { file, text } of await findLastServers(tried, parts)) rejections.push(await file.reject(text));
  return rejections.filter(({ key }) => !accepted.has(key));
}

/** Runs a template when the scheduler lets it; undefined if it is slow and `mayWait` returns false. */
async function tryWhenDue(
  renderer: FileRenderer,
  input: RenderInput,
  { mayWait, timedOut }: { readonly mayWait: (() => boolean) | undefined; readonly timedOut: Set<Template> },
  { scheduler, clock }: DaemonParts,
): Promise<Trial | undefined> {
  const { resource, template } = input;
  if (timedOut.has(template) || renderer.hasTimedOut) return renderer.tryKeys(input, true);
  try {
    return await scheduler.run({ template, file: { speed: renderer.speed }, mayWait }, async () => {
      const deadlineMs = clock.monotonicMs() + resource.renderTimeoutMs;
      const trial = renderer.tryKeys(input);
      if (clock.monotonicMs() > deadlineMs) timedOut.add(template);
      return trial;
    });
  } catch (error) {
    if (error instanceof Postponed) return undefined;
    throw error;
  }
}

/** See `TriedFile`. A file goes with its item, and `min_entries` keeps a file's old text. */
function textWith(keys: Mirror, resource: Resource, text: string | undefined): TriedFile['after'] {
  const { subtrees, minEntries } = resource;
  const item = itemKeyOf(resource);
  if (item !== undefined && !exists(keys, item)) return null;
  return countKeys(keys, subtrees, minEntries) < minEntries ? undefined : text;
}

/** The files that may read the keys, and those of the items that the keys would create. */
async function* filesToTry(names: ReadonlySet<string>, parts: DaemonParts) {
  const { definitions, createRenderer, isWorldReadable } = parts;
  for (const file of readersOf(names, parts)) {
    // A file gets an edit only when its group is idle.
    const { resource, template } = definitions.get(file.dest) ?? {};
    // A file that waits for its render may read any key, but a slow one isn't run on that suspicion.
    const mayWait = (): boolean => [...names].some((name) => file.isKnownToRead(name));
    yield { resource, template, renderer: file.renderer, mayWait };
  }
  for (const resource of newItems(names, parts)) {
    const { template } = await definitions.template(resource);
    const { subtrees, dest, workspace } = resource;
    const newFile = { subtrees, isPrivate: !(await isWorldReadable(dest, workspace)) };
    yield { resource, template, renderer: createRenderer(), mayWait: undefined, newFile };
  }
}

function newItems(names: ReadonlySet<string>, { expansion, mirror }: DaemonParts) {
  const items = expansion.parents.flatMap((parent) =>
    [...names].flatMap((name) => itemAbove(parent, name) ?? []),
  );
  const missing = items.filter(({ prefix, item }) => !exists(mirror, prefix + item?.key));
  return new Map(missing.map((item) => [item.dest, item])).values();
}

function exists(mirror: Mirror, path: string): boolean {
  return mirror.get(path) !== undefined || mirror.hasPrefix(`${path}/`);
}

function readersOf(names: ReadonlySet<string>, { controller }: DaemonParts): ReadonlySet<ManagedFile> {
  const candidates = controller.files.candidates(names).map(([file]) => file);
  return new Set([...candidates, ...controller.awaitingRedefinition(names)]);
}
