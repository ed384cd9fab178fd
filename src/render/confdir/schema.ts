// The JSON Schema of a file in conf.d, for editors. Rules that involve several keys are left to the code that reads them.

import type { Recipes } from './recipes/recipes.ts';
import { COMMON_SETTINGS, type Recipe } from './recipes/types.ts';
import { RELOAD, ROOT, SERVICE } from './settings/declarations.ts';
import type { JsonSchema } from './settings/json-schema.ts';
import { settingSchema, tableSchema } from './settings/setting.ts';

/** The name of any systemd unit. */
const UNIT = { type: 'string', pattern: '\\.service$' } as const;

export function confdSchema(recipes: Recipes): JsonSchema {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'A file in conf.d of confetd',
    ...tableSchema(ROOT),
    definitions: { service: serviceSchema(recipes) },
  };
}

/** `service` is a name, or a table with a name and the settings of that recipe. */
function serviceSchema(recipes: Recipes): JsonSchema {
  const find = (name: string): Recipe[] => [recipes.find(name)].flatMap((one) => ('error' in one ? [] : one));
  const named = recipes.names.flatMap(find);
  const complete = named.filter((recipe) => requiredSettings(recipe).length === 0);
  const namesOf = (list: readonly Recipe[]): JsonSchema => ({ enum: list.map(({ name }) => name) });
  // Editors complete only the keys that are listed without a condition.
  const allSettings = named.flatMap(({ settings }) => [...settings.keys()]);
  const describe = (setting: string): string =>
    COMMON_SETTINGS[setting] ??
    named
      .flatMap(({ name, settings }) =>
        settings.has(setting) ? `${name}: ${settings.get(setting)?.help}` : [],
      )
      .join('\n\n');
  const perRecipe = [
    ...named.map((recipe) => settingsOf(recipe, namesOf([recipe]))),
    ...find('any.service').map((recipe) => settingsOf(recipe, { ...UNIT, not: namesOf(named) })),
  ];
  return {
    description: RELOAD.service.description,
    type: ['string', 'object'],
    anyOf: [namesOf(complete), UNIT, { type: 'object' }],
    properties: {
      name: { description: SERVICE.name.description, type: 'string', anyOf: [namesOf(named), UNIT] },
      allow_restart: settingSchema(SERVICE.allowsRestart),
      ...Object.fromEntries(
        allSettings.map((setting) => [setting, { description: describe(setting), type: 'string' }]),
      ),
    },
    required: ['name'],
    // Next to `allOf`, Taplo would complete none of the properties.
    ...when({ type: 'object' }, { allOf: perRecipe }),
  };
}

/** A table whose `name` matches may have only the settings of this recipe. */
function settingsOf(recipe: Recipe, name: JsonSchema): JsonSchema {
  const required = requiredSettings(recipe);
  return when(
    { properties: { name }, required: ['name'] },
    {
      properties: Object.fromEntries(
        ['name', 'allow_restart', ...recipe.settings.keys()].map((key) => [key, {}]),
      ),
      ...(required.length > 0 && { required }),
      additionalProperties: false,
    },
  );
}

function when(condition: JsonSchema, then: JsonSchema): JsonSchema {
  return { if: condition, then };
}

function requiredSettings({ settings }: Recipe): readonly string[] {
  return [...settings].flatMap(([name, { fallback }]) => (fallback === undefined ? name : []));
}
