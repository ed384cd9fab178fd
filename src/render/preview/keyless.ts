import type { Snapshot, Source } from '../../backends/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import type { KeyView, RenderContext, RenderResult, Template } from '../../templates/index.ts';
import type { RenderDeps } from '../wiring.ts';

const NO_KEYS: Snapshot = { origin: 'none', revision: 0, pairs: [] };
/** The members of a `KeyView` that don't come from the store. */
const SETTINGS: ReadonlySet<PropertyKey> = new Set<keyof KeyView>(['prefix', 'missingKey']);
/** The members that only errors and warnings use before a key has been read. They are no reason to contact a store. */
const DIAGNOSTICS: Partial<KeyView> = {
  keysWhere: () => [],
  bypassedKeys: () => [],
  has: () => false,
  canExist: () => true,
  variableOf: () => undefined,
};

/**
 * Renders templates without a store. A template that asks for anything of the store fails, in whatever way it asks: it
 * is never shown an empty one.
 */
export class Keyless {
  readonly source: Pick<Source, 'name' | 'load' | 'history'> = {
    name: 'none',
    load: async () => NO_KEYS,
    history: undefined,
  };
  readonly deps: RenderDeps;
  #needsStore = false;

  constructor(deps: RenderDeps) {
    const engine: RenderDeps['engine'] = async (...args) => {
      const found = await deps.engine(...args);
      return (
        found && {
          extension: found.extension,
          compile: async (...spec) => this.#guarded(await found.compile(...spec)),
        }
      );
    };
    this.deps = { ...deps, engine };
  }

  /** Whether a template has asked. Its error is of no interest then. */
  get needsStore(): boolean {
    return this.#needsStore;
  }

  #guarded(template: Template): Template {
    return { ...template, render: (context) => this.#render(template, context) };
  }

  #render(template: Template, context: RenderContext): RenderResult {
    let hasRevision = false;
    const renderAt = (revision: number): RenderResult => {
      const keys = new Proxy(context.keys, {
        get: (view, name) => {
          if (SETTINGS.has(name)) return Reflect.get(view, name);
          if (Object.hasOwn(DIAGNOSTICS, name)) return Reflect.get(DIAGNOSTICS, name);
          if (name !== 'revision') return () => this.#refuse();
          hasRevision = true;
          return revision;
        },
      });
      return template.render({ ...context, keys });
    };
    const result = renderAt(1);
    // Handlebars takes the revision whether or not the template uses it.
    if (hasRevision && renderAt(Number.MAX_SAFE_INTEGER).text !== result.text) this.#refuse();
    // A helper may have caught the error.
    return this.#needsStore ? this.#refuse() : result;
  }

  #refuse(): never {
    this.#needsStore = true;
    throw new ConfetdError('template', 'the template has begun to read keys: run the command again');
  }
}
