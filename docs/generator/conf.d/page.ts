// Makes docs/reference/conf.d.md from page.md.in, which has the prose, and from the settings. Two kinds of lines are
// replaced:
//   @settings TABLE: KEY…   by a table of these keys. `wait.min` is the key `min` of the nested table `wait`.
//   @shared TABLE           by the names of the keys that TABLE has in common with [template].
// A setting that no line names is listed below the one that is declared before it.
import { readFileSync } from 'node:fs';
import { SETTINGS, type Setting } from './settings.ts';

const isSharedWithTemplate = ({ table, key, description }: Setting): boolean =>
  table !== 'template' &&
  SETTINGS.some(
    (other) => other.table === 'template' && other.key === key && other.description === description,
  );

const SETTINGS_LINE = /^@settings (\w+): (.*)$/gm;
const SHARED_LINE = /^@shared (\w+)$/gm;

function find(table: string, name: string): Setting {
  const path = name.includes('.') ? name : `${table}.${name}`;
  const setting = SETTINGS.find((one) => `${one.table}.${one.key}` === path);
  if (setting === undefined) throw new Error(`page.md.in names ${path}, which isn't a setting`);
  return setting;
}

const sharedOf = (table: string): readonly Setting[] =>
  SETTINGS.filter((setting) => setting.table === table && isSharedWithTemplate(setting));

/** Throws if the source names a setting that doesn't exist, or has no place for one. */
export function referencePage(source = readFileSync(new URL('page.md.in', import.meta.url), 'utf8')): string {
  const named = [...source.matchAll(SETTINGS_LINE)].flatMap(([, table = '', names = '']) =>
    names.split(' ').map((name) => find(table, name)),
  );
  const shared = [...source.matchAll(SHARED_LINE)].flatMap(([, table = '']) => sharedOf(table));
  const missing = new Set(
    SETTINGS.filter((setting) => !named.includes(setting) && !shared.includes(setting)),
  );
  const rowsFrom = (setting: Setting, table: string): readonly string[] => {
    const name = setting.table === table ? setting.key : `${setting.table}.${setting.key}`;
    const row = `| \`${name}\` | ${setting.type} | ${setting.defaultValue} | ${setting.description} |`;
    const next = SETTINGS[SETTINGS.indexOf(setting) + 1];
    return next?.table === setting.table && missing.delete(next) ? [row, ...rowsFrom(next, table)] : [row];
  };
  const page = source
    .replace(SETTINGS_LINE, (_, table: string, names: string) =>
      [
        '| setting | type | default | meaning |',
        '|---|---|---|---|',
        ...names.split(' ').flatMap((name) => rowsFrom(find(table, name), table)),
      ].join('\n'),
    )
    .replace(SHARED_LINE, (_, table: string) => {
      const names = sharedOf(table).map(({ key }) => `\`${key}\``);
      return `${names.toSorted().join(', ')}.`;
    });
  if (missing.size > 0) {
    const names = [...missing].map(({ table, key }) => `${table}.${key}`);
    throw new Error(`page.md.in lacks ${names.join(', ')}: add each to a line that begins with @settings`);
  }
  return page;
}
