// `where` on a directory. The items remain directories, so they behave as in a loop without the filter: a file depends only
// on the keys that it uses, an error names its key, and a missing list is empty.

import type { FunctionContext } from '../../function.ts';
import { fieldAt, NO_ENTRIES, pathOf, testFor } from '../../functions/where.ts';
import type { KeyEntry, KeyView } from '../../types.ts';
import type { Value } from '../../values.ts';
import type { Data } from './data.ts';
import { Directory, type DirectoryContents, VariableGroup } from './directory.ts';
import { Handlebars } from './parse.ts';

/** Some entries of a directory. Those of a list are numbered anew. */
class FilteredDirectory extends Directory {
  readonly #contents: DirectoryContents;
  readonly #byName: ReadonlyMap<string, KeyEntry>;

  constructor(keys: KeyView, path: string, contents: DirectoryContents) {
    super(keys, path);
    this.#contents = contents;
    this.#byName = new Map(
      contents.entries.map((entry, index) => [contents.isList ? String(index) : entry.name, entry]),
    );
  }

  override list(): DirectoryContents {
    return this.#contents;
  }

  override get(name: string): string | Directory | undefined {
    const entry = this.#byName.get(name);
    return entry && this.dataOf(entry);
  }

  override child(name: string): Directory {
    const entry = this.#byName.get(name);
    if (entry !== undefined) return super.child(entry.name);
    return new FilteredDirectory(this.keys, `${this.path}/${name}`, { entries: [], isList: false });
  }

  protected override withoutCaches(): Directory {
    return new FilteredDirectory(this.keys, this.path, this.#contents);
  }
}

/** Does the job of `where`, and reads only the field of each entry. */
export function filterDirectory(
  context: FunctionContext,
  field: string,
  value: Value,
  directory: Directory,
): Directory {
  const [path, test] = [pathOf(field), testFor(value)];
  const { entries, isList } = directory.list();
  const kept = (path.length === 0 && !isList ? directory.flatEntries() : entries).filter((entry) => {
    let data = directory.dataOf(entry);
    let depth = 0;
    for (; data instanceof Directory && depth < path.length; depth++) data = data.get(path[depth] ?? '');
    if (data instanceof VariableGroup) return test(data.value);
    // A directory equals no text, and as a condition it is true.
    return data instanceof Directory ? value === true : test(fieldAt(context, data, path.slice(depth)));
  });
  return new FilteredDirectory(directory.keys, directory.path, { entries: kept, isList });
}

/** Whether a block takes the data for empty: as in Handlebars, or if `where` has left nothing. */
export function isEmptyData(data: Data): boolean {
  if (data instanceof FilteredDirectory) return data.list().entries.length === 0;
  return data === NO_ENTRIES || Handlebars.Utils.isEmpty(data);
}
