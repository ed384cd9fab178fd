import { nearest } from '../../../lib/text/index.js';
import { shippedRecipes } from '../shipped-recipes.js';
import type { FoundRecipe, Recipe } from './types.js';

/** The recipes that a resource can use: those of CONFDIR/services, then those of the package. */
export class Recipes {
  readonly #own: ReadonlyMap<string, Recipe | undefined>;

  /** `own`: undefined for a recipe that has an error and no earlier version. */
  constructor(own: ReadonlyMap<string, Recipe | undefined> = new Map()) {
    this.#own = own;
  }

  get names(): readonly string[] {
    return [...new Set([...shippedRecipes.names, ...this.#own.keys()])].sort();
  }

  /** Returns the recipe of a service; any systemd unit has the recipe `systemd`. */
  find(name: string): FoundRecipe {
    if (name.endsWith('.service') && !this.#own.has(name)) return this.#ofUnit(name);
    const own = this.#own.get(name);
    if (own !== undefined) return own;
    if (this.#own.has(name))
      return { wrong: `the recipe services/${name}.toml has an error: correct it first` };
    if (shippedRecipes.names.includes(name)) return shippedRecipes.read(name);
    const near = nearest(name, this.names);
    const hint =
      near === undefined
        ? `name a systemd unit such as "${name}.service", or write the recipe services/${name}.toml next to conf.d`
        : `did you mean ${JSON.stringify(near)}?`;
    return { wrong: `there is no recipe for the service ${JSON.stringify(name)}: ${hint}` };
  }

  #ofUnit(name: string): FoundRecipe {
    const recipe = this.find('systemd');
    if ('wrong' in recipe) return recipe;
    const unit = { help: '', ...recipe.settings.get('unit'), fallback: name };
    return { ...recipe, name, settings: new Map([...recipe.settings, ['unit', unit]]) };
  }
}
