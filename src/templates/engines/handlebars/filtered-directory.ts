// `where` on a directory. The items remain directories, so they behave as in a loop without the filter: a file depends only
// on the keys that it uses, an error names its key, and a missing list is empty.

import type { FunctionContext } from '../../function.ts';
import { Field, LazyFields } from '../../functions/fields.ts';
import { NO_ENTRIES, testFor } from '../../functions/where.ts';
import type { KeyEntry, KeyView } from '../../types.ts';
import { newMap, type Value } from '../../values.ts';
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

/** Stands for a directory in a test, for which it only matters that it is a map with entries. */
const ANY_DIRECTORY = newMap([['', '']]);

/** Does the job of `where`, and reads only the field of each entry. */
export function filterDirectory(
  context: FunctionContext,
  name: string,
  value: Value,
  directory: Directory,
): Directory {
  const [field, test] = [new Field(context, name), testFor(value)];
  const { entries, isList } = directory.list();
  const kept = (name === '.' && !isList ? directory.flatEntries() : entries).filter((entry) => {
    const data = field.of(directory.dataOf(entry));
    if (data instanceof VariableGroup) return test(data.value);
    return test(data instanceof LazyFields ? ANY_DIRECTORY : data);
  });
  if (typeof value !== 'boolean')
    field.reportMisspelling(() => entries.map((entry) => directory.dataOf(entry)));
  return new FilteredDirectory(directory.keys, directory.path, { entries: kept, isList });
}

/** Whether a block takes the data for empty: as in Handlebars, or if `where` has left nothing. */
export function isEmptyData(data: Data): boolean {
  if (data instanceof FilteredDirectory) return data.list().entries.length === 0;
  return data === NO_ENTRIES || Handlebars.Utils.isEmpty(data);
}
