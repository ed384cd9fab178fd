import { expect, test } from 'vitest';
import { runsOfRecipe } from '../../../docs/generator/trials.ts';
import { shippedRecipes } from '../../../src/render/confdir/recipes/recipes.ts';
import { RELEASES } from '../recipes/trials/results.ts';

test.each([...shippedRecipes.names])('the recipe %s has passed its trials on each release', (recipe) => {
  expect(runsOfRecipe(recipe).map(({ suite }) => suite)).toEqual(expect.arrayContaining([...RELEASES]));
});
