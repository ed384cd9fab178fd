import { groupBy } from '../../../lib/index.ts';

/** The order in which a one-shot run handles its files. Like confd, it follows conf.d, which setups rely on. */

export interface OrderedFile {
  /** The file's resource in conf.d. The items of a `for_each` share one. */
  readonly resource: string;
  /** The key of its reload group. */
  readonly group: string;
  /** Whether the file has a command or a service, which may depend on earlier files or affect later ones. */
  readonly hasCommands: boolean;
  /** Whether one of those commands is a `check_cmd`. */
  readonly hasCheck: boolean;
  /** Whether the file may be replaced before the rest of its group, because a rollback of the rest would leave it in place. */
  readonly isSeparable: boolean;
}

export type OrderStep<File> =
  /** Reconciles the files at the same time. */
  | { readonly type: 'reconcile'; readonly files: readonly File[] }
  /** Runs the one reload of a group whose files were replaced in earlier steps. */
  | { readonly type: 'reload'; readonly group: string };

/** The step to which further files may be added. */
interface OpenStep<File> {
  readonly files: File[];
  /** The resource at whose position the step runs. Undefined once the step spans several. */
  resource: string | undefined;
  /** Whether a command runs in the step. */
  hasCommands: boolean;
}

/**
 * Returns the steps for `files`, which are in the order of conf.d. Each command finds the earlier files replaced, and
 * a shared reload follows the last of its files. A group that can't be separated is handled at its last resource.
 */
export function orderOf<File extends OrderedFile>(files: readonly File[]): readonly OrderStep<File>[] {
  const groups = groupBy(files, ({ group }) => group);
  const isSplit = (grouped: readonly File[]): boolean =>
    grouped.every(({ isSeparable }) => isSeparable) &&
    new Set(grouped.map(({ resource }) => resource)).size > 1;
  const split = new Set([...groups].filter(([, grouped]) => isSplit(grouped)).map(([group]) => group));
  // The reload of a split group has a step of its own, so only a check runs in the step of its file.
  const runsCommands = (file: File): boolean => (split.has(file.group) ? file.hasCheck : file.hasCommands);

  const steps: OrderStep<File>[] = [];
  let open: OpenStep<File> | undefined;
  for (const file of files) {
    const grouped = groups.get(file.group) ?? [];
    const isLast = grouped.at(-1) === file;
    if (!isLast && !split.has(file.group)) continue;
    const added = split.has(file.group) ? [file] : grouped;
    const hasCommands = added.some(runsCommands);
    // Files are reconciled at the same time if they are items of one resource, or if no command runs among them.
    if (open === undefined || (open.resource !== file.resource && (open.hasCommands || hasCommands))) {
      open = { files: [], resource: file.resource, hasCommands };
      steps.push({ type: 'reconcile', files: open.files });
    }
    if (open.resource !== file.resource) open.resource = undefined;
    open.hasCommands ||= hasCommands;
    for (const one of added) open.files.push(one);
    if (isLast && split.has(file.group)) {
      steps.push({ type: 'reload', group: file.group });
      open = undefined;
    }
  }
  return steps;
}
