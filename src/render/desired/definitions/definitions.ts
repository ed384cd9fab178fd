import type { Clock, Log } from '../../../lib/io/index.ts';
import { type Resource, type TemplateSpec, templateId } from '../../confdir/index.ts';
import type { Backups, Records } from '../../disk/index.ts';
import type { RenderEvent } from '../../model/index.ts';
import type { Sensitivity } from '../sensitive/sensitivity.ts';
import { type ConfigError, ConfigErrorList } from './config-errors.ts';
import { type Definition, fingerprint } from './definition.ts';
import type { Templates, Usable } from './templates.ts';

/** Number of files that are set up in one turn of the event loop. */
const SLICE = 128;

export interface DefinitionUpdate {
  readonly changed: readonly Definition[];
  /** Destinations that are no longer managed. */
  readonly removed: readonly string[];
}

export interface DefinitionsDeps {
  readonly templates: Templates;
  readonly records: Records;
  readonly backups: Pick<Backups, 'remove'>;
  readonly sensitivity: Sensitivity;
  readonly clock: Pick<Clock, 'yield'>;
  readonly log: Log;
  readonly emit: (event: RenderEvent) => void;
}

/** The definitions of all files. Each call returns what has changed, and the errors in templates and records. */
export class Definitions {
  readonly #deps: DefinitionsDeps;
  readonly #byDest = new Map<string, Definition>();
  /** The templates in use, by ID. All files of a template share one version of it, also items that come later. */
  readonly #templates = new Map<string, Promise<Usable>>();

  constructor(deps: DefinitionsDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#byDest.size;
  }

  get(dest: string): Definition | undefined {
    return this.#byDest.get(dest);
  }

  /** Makes the next call use the newest version of each template. */
  unloadTemplates(): void {
    this.#templates.clear();
  }

  /** Compiles a template before it is needed. Never rejects. */
  template(spec: TemplateSpec): Promise<Usable> {
    const id = templateId(spec);
    return this.#templates.getOrInsertComputed(id, () => this.#deps.templates.usable(spec));
  }

  /** The definition that a resource has, or would have. Never rejects. */
  async of(resource: Resource): Promise<Definition> {
    const { template, error, digest = '' } = await this.template(resource);
    return {
      resource,
      template,
      templateError: template === undefined ? error : undefined,
      templateDigest: digest,
    };
  }

  /** Replaces all definitions. `parents` have a `for_each`: errors in their templates count even without items. */
  replace(
    resources: readonly Resource[],
    parents: readonly Resource[] = [],
  ): Promise<DefinitionUpdate & { readonly errors: readonly ConfigError[] }> {
    const wanted = new Set(resources.map(({ dest }) => dest));
    return this.update(
      resources,
      [...this.#byDest.keys()].filter((dest) => !wanted.has(dest)),
      parents,
    );
  }

  /** Like {@link replace}, but leaves all files alone that are neither among the resources nor removed. */
  async update(
    resources: readonly Resource[],
    removed: readonly string[],
    parents: readonly Resource[] = [],
  ): Promise<DefinitionUpdate & { readonly errors: readonly ConfigError[] }> {
    const errors = new ConfigErrorList();
    for (const parent of parents) {
      const { error } = await this.template(parent);
      if (error !== undefined) errors.add(error, parent);
    }
    const definitions: Definition[] = [];
    for (let start = 0; start < resources.length; start += SLICE) {
      if (start > 0) await this.#deps.clock.yield();
      definitions.push(
        ...(await Promise.all(
          resources.slice(start, start + SLICE).map((resource) => this.#define(resource, errors)),
        )),
      );
    }

    for (const dest of removed) this.#remove(dest);
    const changed = definitions.filter(
      (definition) => !isSame(definition, this.#byDest.get(definition.resource.dest)),
    );
    for (const definition of changed) this.#byDest.set(definition.resource.dest, definition);
    return { changed, removed, errors: errors.all() };
  }

  /** Forgets a file that is no longer wanted, and removes its backups. */
  async prune(dest: string): Promise<void> {
    const { records, backups, sensitivity } = this.#deps;
    this.#byDest.delete(dest);
    sensitivity.forget(dest);
    // A record that remains is pruned again after the next start.
    await backups
      .remove(dest)
      .then(() => records.of(dest).delete())
      .catch(() => undefined);
  }

  async #define(resource: Resource, errors: ConfigErrorList): Promise<Definition> {
    const { records, sensitivity } = this.#deps;
    await sensitivity.assess(resource);
    const { error } = await this.template(resource);
    if (error !== undefined) errors.add(error, resource);
    // A record that can't be read is ignored here: the evaluation of the file loads it again, and reports the failure.
    await records
      .of(resource.dest)
      .load()
      .catch(() => undefined);
    sensitivity.onRecord(resource, records.of(resource.dest).value.applied);
    return await this.of(resource);
  }

  #remove(dest: string): void {
    const { log, emit } = this.#deps;
    const name = this.#byDest.get(dest)?.resource.name;
    if (name === undefined) return;
    this.#byDest.delete(dest);
    log.info({ resource: name, dest }, `${name} is no longer declared: ${dest} stays as it is`);
    emit({ type: 'removed', resource: name, dest });
  }
}

function isSame(next: Definition, known: Definition | undefined): boolean {
  if (known === undefined || known.template !== next.template || known.templateError !== next.templateError)
    return false;
  return fingerprint(known.resource) === fingerprint(next.resource);
}
