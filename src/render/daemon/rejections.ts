// Whether the validating functions of this host's templates would reject a value, before it is stored.

import type { RejectedValue } from '../../proto/generated/render.js';
import { cleanKey } from '../backends/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { DaemonParts } from './parts.js';

/** Whether the last renders have validations for a key, and none of them accepts the value. Renders nothing. */
export function seemsInvalid(key: string, value: string, parts: DaemonParts): boolean {
  const name = cleanKey(key);
  let isRejected = false;
  for (const { renderer } of readersOf(name, parts))
    for (const lookups of renderer.recentLookups)
      for (const problem of lookups.validate(name, value)) {
        if (problem === undefined) return false;
        isRejected = true;
      }
  return isRejected;
}

/**
 * Returns the validations that reject a value; none if any accepts it. The templates are run with the value, because a
 * condition may keep it from its validation, as in `{{if ne (getv "/port") "off"}}`.
 */
export async function findRejections(
  key: string,
  value: string,
  parts: DaemonParts,
): Promise<readonly RejectedValue[]> {
  const { clock, definitions, mirror } = parts;
  const keys = mirror.clone();
  const changes = [{ type: 'put', pair: { key, value, modRevision: 0 } }] as const;
  // No name changes if templates can't see the key.
  const [name] = keys.apply({ revision: keys.revision, changes, committedAtMs: 0 });
  if (name === undefined) return [];
  const rejections: RejectedValue[] = [];
  for (const { dest, renderer } of readersOf(name, parts)) {
    // A file gets an edit only when its group is idle.
    const { resource, template } = definitions.get(dest) ?? {};
    if (resource === undefined || resource.absent || template === undefined) continue;
    for (const lookups of renderer.tryKeys({ resource, template, keys, mayBeEmpty: () => true }))
      for (const problem of lookups.validate(name, value)) {
        if (problem === undefined) return [];
        rejections.push({ dest, template: resource.src, problem });
      }
    await clock.yield();
  }
  return rejections;
}

function readersOf(name: string, { controller }: DaemonParts): ReadonlySet<ManagedFile> {
  const names = new Set([name]);
  const candidates = controller.files.candidates(names).map(([file]) => file);
  return new Set([...candidates, ...controller.awaitingRedefinition(names)]);
}
