import { namesAFile } from '../../lib/subprocess/index.js';
import { readReloading } from './reloading.js';
import { readDestination, readResource, type Surroundings } from './resource.js';
import type { Fields } from './toml/fields.js';
import type { Resource } from './types.js';

/**
 * Reads the resources of a `[[group]]` from its `[[group.template]]` tables. `number` is the group's position in the
 * file, from 1.
 */
export function readGroup(
  fields: Fields,
  number: number,
  around: Surroundings,
): readonly (Resource | undefined)[] {
  const own = fields.name('name');
  const groupName = `${around.name}/${own ?? number}`;
  const templates = fields.tables('template').map((table) => ({
    table,
    destination: readDestination(table, around),
  }));
  const dests = templates.flatMap(({ destination }) => destination.destPath ?? []);
  const { recipe, ...reloading } = readReloading(fields, { ...around, dests });
  // The new main file may need the other new files, so they can only be checked together.
  const isChecked = templates.length < 2 || recipe?.verifyCmd === undefined;
  const settings = {
    ...reloading,
    groupName,
    recipe: recipe && { ...recipe, checkCmd: isChecked ? recipe.checkCmd : undefined },
  };
  for (const key of ['verify_cmd', 'reload_cmd'] as const) {
    const command = key === 'verify_cmd' ? settings.verifyCmd : settings.reloadCmd;
    if (command !== undefined && namesAFile(command))
      fields.error(
        key,
        `${key} of a group applies to all of its files: $CONFETD_DEST lists them, one per line`,
      );
  }
  if (templates.length === 0)
    fields.error('template', 'the group has no files: write [[group.template]] with src and dest under it');
  fields.refuseUnknown((key) =>
    key === 'src' || key === 'dest' ? 'it belongs under a line [[group.template]]' : undefined,
  );
  return templates.map(({ table, destination }, at) =>
    readResource(table, around, `${groupName}#${at + 1}`, { reloading: settings, destination }),
  );
}
