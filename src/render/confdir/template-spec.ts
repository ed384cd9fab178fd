import { extname } from 'node:path';
import type { Fields } from './toml/fields.js';
import type { Resource } from './types.js';

/** The settings of a resource that determine its compiled template. */
export type TemplateSpec = Pick<
  Resource,
  'srcPath' | 'delimiters' | 'helpersDirectory' | 'includeDirectory'
> &
  Partial<Pick<Resource, 'renderTimeoutMs'>>;

/** Identifies a compiled template: resources that read one file with different delimiters don't share it. */
export function templateId({ srcPath, delimiters }: TemplateSpec): string {
  return delimiters === undefined ? srcPath : `${srcPath}?${delimiters.map(encodeURIComponent).join(',')}`;
}

const EXAMPLE = '["[[", "]]"]';

export function readDelimiters(fields: Fields, src: string | undefined): Resource['delimiters'] {
  const words = fields.strings('delimiters', EXAMPLE);
  if (words === undefined) return undefined;
  if (!areDelimiters(words))
    return fields.error('delimiters', `delimiters must be two texts without spaces, such as ${EXAMPLE}`);
  if (extname(src ?? '') === '.hbs')
    return fields.error(
      'delimiters',
      'delimiters are only for Go templates: in Handlebars, write \\{{ for literal braces',
    );
  return words;
}

export function areDelimiters(words: readonly string[]): words is NonNullable<Resource['delimiters']> {
  return Array.isArray(words) && words.length === 2 && words.every((word) => /^\S+$/.test(word));
}
