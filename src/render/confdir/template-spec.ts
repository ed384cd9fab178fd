import type { Resource } from './types.ts';

/** The settings of a resource that determine its compiled template. */
export type TemplateSpec = Pick<Resource, 'srcPath' | 'helpersDirectory' | 'includeDirectory'> &
  Partial<Pick<Resource, 'delimiters' | 'renderTimeoutMs' | 'templateRoot'>> &
  Partial<Pick<Resource, 'src'>>;

/** Identifies a compiled template: resources that read one file with different delimiters don't share it. */
export function templateId({ srcPath, delimiters }: TemplateSpec): string {
  return delimiters === undefined ? srcPath : `${srcPath}?${delimiters.map(encodeURIComponent).join(',')}`;
}
