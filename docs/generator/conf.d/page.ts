// Makes docs/reference/conf.d.md from page.md.in, which has the prose, and from the settings. Two kinds of lines are
// replaced:
//   @settings TABLE: KEY…   by a table of these keys. `wait.min` is the key `min` of the nested table `wait`.
//   @shared TABLE           by the names of the keys that TABLE has in common with [template].
import { readFileSync } from 'node:fs';
import { SETTINGS, type Setting } from './settings.js';

const isSharedWithTemplate = ({ table, key, description }: Setting): boolean =>
  table !== 'template' &&
  SETTINGS.some(
    (other) => other.table === 'template' && other.key === key && other.description === description,
  );

/** Throws if the source names a setting that doesn't exist, or leaves one out. */
export function referencePage(source = readFileSync(new URL('page.md.in', import.meta.url), 'utf8')): string {
  const missing = new Set(SETTINGS);
  const row = (table: string, name: string): string => {
    const path = name.includes('.') ? name : `${table}.${name}`;
    const setting = SETTINGS.find((one) => `${one.table}.${one.key}` === path);
    if (setting === undefined) throw new Error(`page.md.in names ${path}, which isn't a setting`);
    missing.delete(setting);
    return `| \`${name}\` | ${setting.type} | ${setting.defaultValue} | ${setting.description} |`;
  };
  const page = source
    .replace(/^@settings (\w+): (.*)$/gm, (_, table: string, names: string) =>
      [
        '| setting | type | default | meaning |',
        '|---|---|---|---|',
        ...names.split(' ').map((name) => row(table, name)),
      ].join('\n'),
    )
    .replace(/^@shared (\w+)$/gm, (_, table: string) => {
      const shared = SETTINGS.filter((setting) => setting.table === table && isSharedWithTemplate(setting));
      for (const setting of shared) missing.delete(setting);
      const names = shared.map(({ key }) => `\`${key}\``);
      return `${names.toSorted().join(', ')}.`;
    });
  if (missing.size > 0) {
    const names = [...missing].map(({ table, key }) => `${table}.${key}`);
    throw new Error(`page.md.in lacks ${names.join(', ')}: add each to a line that begins with @settings`);
  }
  return page;
}
