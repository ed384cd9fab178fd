import { outermostSubtrees, type Subtree } from '../../../backends/index.ts';
import { type ErrorPosition, groupBy, isWithin } from '../../../lib/index.ts';
import {
  type Configuration,
  type Draft,
  draftOfResource,
  formatProblem,
  type Resource,
  templateId,
  unknownDraft,
} from '../../confdir/index.ts';

/** An error in conf.d, a template or a `for_each` item. */
export interface ConfigError {
  readonly message: string;
  /** For an error in conf.d or a recipe: the file or directory that has it, and the recipe's service. */
  readonly file?: string | undefined;
  readonly service?: string | undefined;
  /** The IDs of the templates that can't be loaded. Several templates may share a partial or a helper. */
  readonly templates?: ReadonlySet<string>;
  /** For an error of a `for_each`: where its resource is declared. */
  readonly position?: ErrorPosition;
  /** The keys that may be read by what the error keeps from being loaded. */
  readonly subtrees: readonly Subtree[];
  /** For an error in conf.d or a recipe: the resources and hooks that it keeps from being loaded. */
  readonly readers?: readonly IntendedReader[];
  /** For an error in conf.d: no version of the file is in effect, and it may declare a resource. */
  readonly lacksResources?: boolean;
}

/** A resource or hook that can't be loaded, with the keys that it may read. */
export interface IntendedReader extends Pick<Draft, 'subtrees' | 'patterns' | 'isHook' | 'isOptional'> {
  /**
   * If true, the definition counts as reading every key that it names. If false, it counts only for
   * the keys that nothing else reads.
   */
  readonly isCertain: boolean;
  /** A file that was rendered from these keys may exist, and no longer follows them. */
  readonly mayHaveFile?: boolean;
}

/** Tells whether a resource without a last valid version may already manage a file. */
export interface EarlierFiles {
  /** Whether something is at a destination that no other resource manages. */
  isOccupied(dest: string): Promise<boolean>;
  /** Whether a file of conf.d has had an error ever since confetd's memory begins, and so may have been valid before. */
  isInvalidFromStart(file: string): boolean;
}

/** Collects the errors of templates by message: an error that several resources share is listed once. */
export class ConfigErrorList {
  readonly #found = new Map<string, { templates: Set<string>; subtrees: Subtree[] }>();

  add(message: string, resource: Resource): void {
    const error = this.#found.getOrInsertComputed(message, () => ({ templates: new Set(), subtrees: [] }));
    error.templates.add(templateId(resource));
    error.subtrees.push(...resource.subtrees);
  }

  all(): readonly ConfigError[] {
    return [...this.#found].map(([message, { templates, subtrees }]) => ({
      message,
      templates,
      subtrees: outermostSubtrees(subtrees),
    }));
  }
}

/** Returns the errors in conf.d and services. */
export async function errorsOf(
  { problems, rejected = [], drafts = [], files = [] }: Configuration,
  earlier: EarlierFiles,
): Promise<readonly ConfigError[]> {
  const draftsByFile = groupBy([...drafts, ...rejected.map(draftOfResource)], ({ file }) => file);
  const errors = problems.filter(({ severity }) => severity === 'error');
  const found: ConfigError[] = [];
  for (const [file, ofFile] of groupBy(errors, (error) => error.file)) {
    const { service } = ofFile[0] ?? {};
    // A recipe doesn't decide which keys are read. Without a valid version, its resources have errors of their own.
    const meant = service === undefined ? (draftsByFile.get(file) ?? [unknownDraft(file)]) : [];
    const hasValidVersion = files.some((version) => isWithin(file, version.file));
    const readers = hasValidVersion
      ? meant.map((draft) => ({ ...draft, isCertain: false }))
      : await Promise.all(meant.map((draft) => readerOf(draft, earlier)));
    const subtrees = outermostSubtrees(meant.flatMap((draft) => draft.subtrees));
    const lacksResources = !hasValidVersion && meant.some(({ isHook }) => !isHook);
    for (const problem of ofFile)
      found.push({ message: formatProblem(problem), file, service, subtrees, readers, lacksResources });
  }
  return found;
}

async function readerOf(draft: Draft, earlier: EarlierFiles): Promise<IntendedReader> {
  const { file, dest, isHook, declaresKeys } = draft;
  const mayHaveFile =
    !isHook && (dest === undefined ? earlier.isInvalidFromStart(file) : await earlier.isOccupied(dest));
  return { ...draft, isCertain: declaresKeys || mayHaveFile, mayHaveFile };
}
