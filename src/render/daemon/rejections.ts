// Whether this host's templates would reject a value, before it is stored.

import type { RejectedValue } from '../../proto/generated/render.js';
import { type Mirror, type ProposedKey, updatesOf } from '../backends/index.js';
import { findOwnRefusal, itemAbove, type ManagedFile, strictest } from '../desired/index.js';
import type { DaemonParts } from './parts.js';

export interface Rejection extends RejectedValue {
  /** Set if the change would create the file: what decides who may see it. */
  readonly newFile?: { readonly subtrees: readonly string[]; readonly isPrivate?: boolean };
}

/**
 * Runs the templates that may read the keys of a change. Returns the values that would be read as syntax, and the
 * validations that reject a value which no other validation accepts.
 */
export async function findRejections(
  change: readonly ProposedKey[],
  parts: DaemonParts,
  reveal: boolean,
): Promise<readonly Rejection[]> {
  const { clock, mirror, sensitivity } = parts;
  const [oldKeys, keys] = [mirror.clone(), mirror.clone()];
  // Only the keys that templates can see have a name.
  const names = keys.apply({ revision: keys.revision, changes: updatesOf(change), committedAtMs: 0 });
  const written = [...names].filter((name) => keys.get(name) !== undefined);
  const accepted = new Set<string>();
  const rejections: Rejection[] = [];
  for await (const { resource, template, renderer, ...file } of filesToTry(names, parts)) {
    if (resource === undefined || resource.absent || template === undefined) continue;
    const common = { ...file, dest: resource.dest, template: resource.src };
    if ('newFile' in file) await renderer.learnSyntax({ resource, keys });
    const trial = renderer.tryKeys({ resource, template, keys });
    for (const lookups of trial.lookups)
      for (const key of written)
        for (const problem of lookups.validate(key, keys.get(key)?.value ?? ''))
          if (problem === undefined) accepted.add(key);
          else rejections.push({ ...common, key, problem });
    if (trial.refused.length > 0) {
      const before = 'newFile' in file ? undefined : renderer.tryKeys({ resource, template, keys: oldKeys });
      const secrecy = strictest(...trial.lookups.map((lookups) => lookups.secrecy));
      const isRedacted = !reveal && (await sensitivity.wouldBeSensitive(resource, secrecy));
      const problem = findOwnRefusal(before, trial, written, isRedacted);
      if (problem !== undefined) rejections.push({ ...common, key: '', problem });
    }
    await clock.yield();
  }
  return rejections.filter(({ key }) => !accepted.has(key));
}

/** The files that may read the keys, and those of the items that the keys would create. */
async function* filesToTry(names: ReadonlySet<string>, parts: DaemonParts) {
  const { definitions, createRenderer, isWorldReadable } = parts;
  for (const { dest, renderer } of readersOf(names, parts)) {
    // A file gets an edit only when its group is idle.
    const { resource, template } = definitions.get(dest) ?? {};
    yield { resource, template, renderer };
  }
  for (const resource of newItems(names, parts)) {
    const { template } = await definitions.template(resource);
    const { subtrees, dest, workspace } = resource;
    const newFile = { subtrees, isPrivate: !(await isWorldReadable(dest, workspace)) };
    yield { resource, template, renderer: createRenderer(), newFile };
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
