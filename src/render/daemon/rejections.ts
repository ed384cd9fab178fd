// Whether the validating functions of this host's templates would reject a value, before it is stored.

import type { RejectedValue } from '../../proto/generated/render.js';
import { cleanKey, type Mirror } from '../backends/index.js';
import { isSkipped, itemAbove, type ManagedFile, skippedItem } from '../desired/index.js';
import type { DaemonParts } from './parts.js';

/** How many entries of a list are tried as a stand-in. Each may cost a search through all files, in one turn of the event loop. */
const MAX_STAND_INS = 100;

export interface Rejection extends RejectedValue {
  /** Set if the key would create the file: what decides who may see it. */
  readonly newFile?: { readonly subtrees: readonly string[]; readonly isPrivate?: boolean };
}

/**
 * Whether the last renders have validations for a key, and none of them accepts the value. Renders nothing. No render has
 * asked for the keys of a new entry of a list, so another entry stands in for it. If none can, the result is true,
 * and only a render can tell.
 */
export function seemsInvalid(key: string, value: string, parts: DaemonParts): boolean {
  const { mirror } = parts;
  const name = cleanKey(key);
  const lookups = [...readersOf(name, parts)].flatMap(({ renderer }) => [...renderer.recentLookups]);
  const problems = lookups.flatMap((one) => one.validate(name, value));
  if (problems.length > 0) return !problems.includes(undefined);
  const items = newItems(name, parts).map(({ prefix, item }) => prefix + item?.key);
  for (const { 0: part, index } of name.matchAll(/\/[^/]+/g)) {
    const [directory, rest] = [name.slice(0, index), name.slice(index + part.length)];
    const isListed =
      items.includes(directory + part) || lookups.some(({ directories }) => directories.has(directory));
    if (!isListed || exists(mirror, directory + part)) continue;
    const others = mirror.children(directory)[rest === '' ? 'leaves' : 'directories'];
    const other = others
      .slice(0, MAX_STAND_INS)
      .find((entry) => isRendered(`${directory}/${entry}${rest}`, parts));
    // This ends, because each call has one more part that exists.
    return other === undefined || seemsInvalid(`${directory}/${other}${rest}`, value, parts);
  }
  return false;
}

/** Whether templates have got as far as a key: no list skips its entry, and the files of its item were rendered. */
function isRendered(name: string, parts: DaemonParts): boolean {
  const hasFiles = parts.expansion.parents.every((parent) => {
    const item = itemAbove(parent, name);
    if (item === undefined) return skippedItem(parent, name) === undefined;
    return parts.controller.files.get(item.dest)?.renderer.hasCompleted;
  });
  // The readers come last, because all files that were never rendered may be among them.
  return hasFiles && ![...readersOf(name, parts)].some(({ renderer }) => isSkipped(renderer.skipped, name));
}

/**
 * Returns the validations that reject a value; none if any accepts it. The templates are run with the value, because a
 * condition may keep it from its validation, as in `{{if ne (getv "/port") "off"}}`.
 */
export async function findRejections(
  key: string,
  value: string,
  parts: DaemonParts,
): Promise<readonly Rejection[]> {
  const { clock, mirror } = parts;
  const keys = mirror.clone();
  const changes = [{ type: 'put', pair: { key, value, modRevision: 0 } }] as const;
  // No name changes if templates can't see the key.
  const [name] = keys.apply({ revision: keys.revision, changes, committedAtMs: 0 });
  if (name === undefined) return [];
  const rejections: Rejection[] = [];
  for await (const { resource, template, renderer, ...file } of filesToTry(name, parts)) {
    if (resource === undefined || resource.absent || template === undefined) continue;
    for (const lookups of renderer.tryKeys({ resource, template, keys }))
      for (const problem of lookups.validate(name, value)) {
        if (problem === undefined) return [];
        rejections.push({ ...file, dest: resource.dest, template: resource.src, problem });
      }
    await clock.yield();
  }
  return rejections;
}

/** The files that may read a key, and those of the items that it would create. */
async function* filesToTry(name: string, parts: DaemonParts) {
  const { definitions, createRenderer, isWorldReadable } = parts;
  for (const { dest, renderer } of readersOf(name, parts)) {
    // A file gets an edit only when its group is idle.
    const { resource, template } = definitions.get(dest) ?? {};
    yield { resource, template, renderer };
  }
  for (const resource of newItems(name, parts)) {
    const { template } = await definitions.template(resource);
    const { subtrees, dest, workspace } = resource;
    const newFile = { subtrees, isPrivate: !(await isWorldReadable(dest, workspace)) };
    yield { resource, template, renderer: createRenderer(), newFile };
  }
}

function newItems(name: string, { expansion, mirror }: DaemonParts) {
  const items = expansion.parents.flatMap((parent) => itemAbove(parent, name) ?? []);
  return items.filter(({ prefix, item }) => !exists(mirror, prefix + item?.key));
}

function exists(mirror: Mirror, path: string): boolean {
  return mirror.get(path) !== undefined || mirror.hasPrefix(`${path}/`);
}

function readersOf(name: string, { controller }: DaemonParts): ReadonlySet<ManagedFile> {
  const names = new Set([name]);
  const candidates = controller.files.candidates(names).map(([file]) => file);
  return new Set([...candidates, ...controller.awaitingRedefinition(names)]);
}
