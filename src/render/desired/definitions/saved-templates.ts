import { hash } from 'node:crypto';
import { systemError } from '../../../lib/index.ts';
import { bytesOf, byteText } from '../../../lib/text/index.ts';
import type { TemplateDisk } from '../../../templates/index.ts';
import type { RenderFiles } from '../../disk/index.ts';

/** The files that a template was compiled from, by absolute path: the template, its partials and includes. */
export type TemplateTexts = ReadonlyMap<string, string>;

export function digestOf(texts: TemplateTexts): string {
  return hash('sha256', JSON.stringify([...texts.values()])).slice(0, 16);
}

/** A disk that contains only these texts. */
export class TextDisk implements TemplateDisk {
  readonly #texts: TemplateTexts;

  constructor(texts: TemplateTexts) {
    this.#texts = texts;
  }

  async list(directory: string): Promise<string[]> {
    if (this.#texts.has(directory)) throw systemError('ENOTDIR', directory);
    const below = [...this.#texts.keys()].filter((path) => path.startsWith(`${directory}/`));
    if (below.length === 0) throw systemError('ENOENT', directory);
    return [...new Set(below.map((path) => path.slice(directory.length + 1).split('/', 1)[0] ?? ''))].sort();
  }

  async open(path: string): ReturnType<TemplateDisk['open']> {
    const text = this.#texts.get(path);
    if (text === undefined) throw systemError('ENOENT', path);
    const bytes = bytesOf(text);
    return {
      size: async () => bytes.length,
      read: async (position, length) => bytes.subarray(position, position + length),
      close: async () => undefined,
    };
  }
}

/**
 * Reads the files of a template. Directories and missing files are omitted: a template may list them without needing
 * them. `known` caches what was read, by path.
 */
export async function readTexts(
  paths: readonly string[],
  files: Pick<RenderFiles, 'read'>,
  known: Map<string, string | undefined>,
): Promise<TemplateTexts> {
  const texts = new Map<string, string>();
  for (const path of paths) {
    if (!known.has(path)) {
      const content = (await files.read(path).catch(() => undefined))?.content;
      known.set(path, content && byteText(content));
    }
    const text = known.get(path);
    if (text !== undefined) texts.set(path, text);
  }
  return texts;
}
