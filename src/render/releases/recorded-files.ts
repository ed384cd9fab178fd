import { relative, resolve } from 'node:path';
import * as v from 'valibot';
import { parseJson } from '../../lib/text/index.ts';
import { instantiate, type Resource } from '../confdir/index.ts';
import { forEachOf } from '../desired/index.ts';
import { isNameOfId, type StateDirectory } from '../disk/index.ts';
import type { RunPlace } from '../model/index.ts';

/** What a record says about its file. The other fields are kept as they are. */
const Schema = v.looseObject({
  dest: v.string(),
  item: v.optional(v.looseObject({ key: v.string() })),
  applied: v.optional(
    v.looseObject({
      sha256: v.string(),
      forEach: v.optional(v.string()),
      itemSource: v.optional(v.string()),
      declaration: v.optional(v.looseObject({ dest: v.string() })),
    }),
  ),
});

export type RecordedFile = v.InferOutput<typeof Schema>;
export type StateReader = Pick<StateDirectory, 'list' | 'readText'>;

/** Reads the records whose names end with `extension`, and skips the damaged ones. */
export async function* recordedFiles(
  directory: StateReader,
  extension: string,
): AsyncGenerator<RecordedFile> {
  for (const name of (await directory.list(extension)).filter(isNameOfId)) {
    const json = parseJson((await directory.readText(name)) ?? '');
    if (v.is(Schema, json)) yield json;
  }
}

/** Where a resource would write a recorded file; undefined if that isn't an item of its `for_each`. */
export function destinationOf(resource: Resource, { item, applied }: RecordedFile): string | undefined {
  if (resource.forEach === undefined) return resource.dest;
  const file = item && instantiate(resource, item.key);
  return file !== undefined && forEachOf(file) === applied?.forEach ? file.dest : undefined;
}

/** What a path of one run would be in another, if it was given as a relative one. */
export function movedPath(path: string, from: RunPlace, to: RunPlace): string {
  return resolve(to.cwd, relative(from.cwd, path));
}
