import { describe, expect, test } from 'vitest';
import { shippedRecipes } from '../../../../../src/render/confdir/recipes/recipes.ts';

/** Settings that every recipe may have, explained in docs/reference/services.md once for all. */
const COMMON = ['config', 'pid_file', 'log_file', 'unit', 'options'];

describe('the recipes of the package', () => {
  test.each(shippedRecipes.names)('%s is valid, and its own settings are explained', (name) => {
    const recipe = shippedRecipes.read(name);
    if ('error' in recipe) throw new Error(recipe.error);
    const unexplained = [...recipe.settings]
      .filter(([setting, { help }]) => help === '' && !COMMON.includes(setting))
      .map(([setting]) => setting);
    expect(unexplained).toEqual([]);
    expect(recipe.title).not.toBe('');
  });

  test.each(['haproxy', 'nginx'])('%s, whose proof sees new workers, delays no change', (name) => {
    expect(shippedRecipes.read(name)).toMatchObject({ healthyForMs: 0 });
  });
});
