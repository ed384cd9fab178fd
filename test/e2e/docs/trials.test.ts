import { expect, test } from 'vitest';
import { runsOfRecipe } from '../../../docs/generator/trials.js';
import { shippedRecipes } from '../../../src/render/confdir/recipes/recipes.js';
import { RELEASES } from '../trials/results.js';

test.each([...shippedRecipes.names])('the recipe %s has passed its trials on each release', (recipe) => {
  expect(runsOfRecipe(recipe).map(({ suite }) => suite)).toEqual(expect.arrayContaining([...RELEASES]));
});
