import type { ErrorPosition } from '../../../lib/index.js';
import { outermostSubtrees, type Subtree } from '../../backends/index.js';
import { type Configuration, formatProblem, type Resource, templateId } from '../../confdir/index.js';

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
  /** The keys that the affected files may depend on. */
  readonly subtrees: readonly Subtree[];
}

/** Collects the errors of templates by message: an error that several resources share is listed once. */
export class ConfigErrorList {
  readonly #found = new Map<string, { templates: Set<string>; subtrees: Subtree[] }>();

  add(message: string, resource: Resource): void {
    const error = this.#found.get(message) ?? { templates: new Set(), subtrees: [] };
    this.#found.set(message, error);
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
      service: problem.service,
      subtrees: outermostSubtrees(
        problem.service === undefined ? (subtrees.get(problem.file) ?? ['']) : ofService(problem.service),
      ),
    }));
}
