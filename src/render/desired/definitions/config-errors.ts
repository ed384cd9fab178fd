import { type ErrorPosition, isWithin } from '../../../lib/index.js';
import { outermostSubtrees, type Subtree } from '../../backends/index.js';
import { type Configuration, formatProblem, type Resource } from '../../confdir/index.js';

/** An error in conf.d, a template or a `for_each` item. */
export interface ConfigError {
  readonly message: string;
  /** The file or directory with the error; undefined if no resource is affected as a whole. */
  readonly file?: string | undefined;
  /** For an error of a `for_each`: where its resource is declared. */
  readonly position?: ErrorPosition;
  /** The keys that the affected files may depend on. */
  readonly subtrees: readonly Subtree[];
}

/** Collects errors by message: an error that several resources share is listed once. */
export class ConfigErrorList {
  readonly #found = new Map<string, { file: string | undefined; subtrees: Subtree[] }>();

  add(message: string, { subtrees }: Pick<Resource, 'subtrees'>, file?: string): void {
    const known = this.#found.get(message);
    if (known === undefined) this.#found.set(message, { file, subtrees: [...subtrees] });
    else known.subtrees.push(...subtrees);
  }

  all(): readonly ConfigError[] {
    return [...this.#found].map(([message, { file, subtrees }]) => ({
      message,
      file,
      subtrees: outermostSubtrees(subtrees),
    }));
  }
}

/**
 * Returns the errors in conf.d and services. If the keys of a broken file of conf.d are unknown, it may depend on any.
 */
export function errorsOf({ problems, resources, rejected = [] }: Configuration): readonly ConfigError[] {
  const subtrees = new Map<string, Subtree[]>();
  for (const resource of [...resources, ...rejected]) {
    const { file } = resource.position;
    subtrees.set(file, [...(subtrees.get(file) ?? []), ...resource.subtrees]);
  }
  const ofService = (name: string): readonly Subtree[] =>
    resources.filter(({ service }) => service?.name === name).flatMap((resource) => resource.subtrees);
  return problems
    .filter(({ severity }) => severity === 'error')
    .map((problem) => ({
      message: formatProblem(problem),
      file: problem.file,
      subtrees: outermostSubtrees(
        problem.service === undefined ? (subtrees.get(problem.file) ?? ['']) : ofService(problem.service),
      ),
    }));
}

/** Whether the error prevents the current version of a resource from being used. */
export function concerns({ file }: ConfigError, { position, srcPath }: Resource): boolean {
  return file !== undefined && (isWithin(file, position.file) || file === srcPath);
}
