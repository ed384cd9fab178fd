import { groupBy } from '../../../lib/index.js';

/** The order in which a one-shot run handles its files. Like confd, it follows conf.d, which setups rely on. */

export interface OrderedFile {
  /** The file's resource in conf.d. The items of a `for_each` share one. */
  readonly resource: string;
  /** The key of its reload group. */
  readonly group: string;
  /** Whether the file has a command or a service, which may depend on earlier files or affect later ones. */
  readonly hasCommands: boolean;
  /** Whether the file may be replaced before the rest of its group, because a rollback of the rest would leave it in place. */
  readonly isSeparable: boolean;
}

export type OrderStep<File> =
  /** Reconciles the files at the same time. */
  | { readonly type: 'reconcile'; readonly files: readonly File[] }
  /** Runs the one reload of a group whose files were replaced in earlier steps. */
  | { readonly type: 'reload'; readonly group: string };

/**
 * Returns the steps for `files`, which are in the order of conf.d. Each resource is checked and replaced at its own
 * position, and a shared reload follows the last one. A group that can't be separated is handled at its last resource.
 */
export function orderOf<File extends OrderedFile>(files: readonly File[]): readonly OrderStep<File>[] {
  const groups = groupBy(files, ({ group }) => group);
  const isSplit = (grouped: readonly File[]): boolean =>
    grouped.every(({ isSeparable }) => isSeparable) &&
    new Set(grouped.map(({ resource }) => resource)).size > 1;
  const split = new Set([...groups].filter(([, grouped]) => isSplit(grouped)).map(([group]) => group));

  const steps: OrderStep<File>[] = [];
  let batch: { readonly type: 'reconcile'; readonly files: File[] } | undefined;
  for (const file of files) {
    const grouped = groups.get(file.group) ?? [];
    const isLast = grouped.at(-1) === file;
    if (!isLast && !split.has(file.group)) continue;
    if (batch === undefined || !mayOverlap(batch.files.at(-1), file)) {
      batch = { type: 'reconcile', files: [] };
      steps.push(batch);
    }
    for (const one of split.has(file.group) ? [file] : grouped) batch.files.push(one);
    if (isLast && split.has(file.group)) {
      steps.push({ type: 'reload', group: file.group });
      batch = undefined;
    }
  }
  return steps;
}

/**
 * Whether two neighbors may be reconciled at the same time: they are items of one resource, or neither runs a command.
 */
function mayOverlap(earlier: OrderedFile | undefined, later: OrderedFile): boolean {
  return earlier?.resource === later.resource || (earlier?.hasCommands === false && !later.hasCommands);
}
