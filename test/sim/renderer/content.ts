// What the simulated files contain. A template is `NAME VERSION`, and renders `NAME VERSION OWN SHARED end`, with the
// values of the file's own key and of a key that all files read. So a text shows whether it is whole, and from which
// revisions it can have been rendered. The template `NAME VERSION GLOB` reads only that list, which may be empty.

import { ConfetdError } from '../../../src/lib/errors.ts';
import type { TemplateEngine } from '../../../src/templates/template-engine.ts';
import type { Template } from '../../../src/templates/types.ts';

export const SHARED_KEY = '/shared';
export const ITEMS_KEY = '/sites';
export const BROKEN_TEMPLATE = '{{';
/** What the template of a list writes for an empty list, and for the shared key, which it doesn't read. */
export const NONE = '-';
export const BUSY_PORT = 8080;

/**
 * A value may end in a defect, which is named after the first step that notices it. With `port`, a service would listen on
 * a port that is in use, which no check notices. `late` makes a service crash some time after it has loaded the file.
 */
export const DEFECTS = ['!check', '!verify', '!load', '!port', '!late'] as const;
export type Defect = (typeof DEFECTS)[number];

export interface Rendered {
  readonly version: number;
  readonly own: string;
  readonly shared: string;
}

export const keyOf = (name: string): string => `/files/${name}`;

/** Returns undefined unless the text is the whole output of a template. */
export function parse(text: string | undefined): Rendered | undefined {
  const [, version, own = '', shared = '', end] = text?.split(' ') ?? [];
  return end === 'end' ? { version: Number(version), own, shared } : undefined;
}

export function hasDefect(text: string | undefined, ...defects: readonly Defect[]): boolean {
  return defects.some((defect) => text?.includes(defect));
}

/** The setting in a main file that a service reads only when it starts; '' if there is none. */
export function startupSettingOf(text: string | undefined): string {
  return /startup:\d+/.exec(text ?? '')?.[0] ?? '';
}

/** Whether files fit together: those with a `pair:N` have the same one, and each `needs:N` has its `has:N`. */
export function fitTogether(texts: readonly (string | undefined)[]): boolean {
  const all = texts.join(' ');
  const numbers = (pattern: RegExp) => new Set([...all.matchAll(pattern)].map(([, number]) => number));
  const provided = numbers(/has:(\d+)/g);
  return numbers(/pair:(\d+)/g).size < 2 && [...numbers(/needs:(\d+)/g)].every((one) => provided.has(one));
}

/** Receives the key of the file that a template is run for, and the version of that template. */
type RenderListener = (key: string, version: number) => void;

/** The template language. `read` returns the text of a template. */
export function templateEngine(
  read: (path: string) => Promise<string | undefined>,
  onRender: RenderListener,
): TemplateEngine {
  return { extension: '.hbs', compile: async (path) => compile(path, await read(path), onRender) };
}

function compile(path: string, source: string | undefined, onRender: RenderListener): Template {
  if (source === undefined || source === BROKEN_TEMPLATE)
    throw new ConfetdError('template', `${path}:1:1: not a template`);
  const [name = '', version, list] = source.split(' ');
  return {
    files: [path],
    render: ({ keys, item }) => {
      const ownKey = item?.key ?? keyOf(name);
      onRender(ownKey, Number(version));
      if (list !== undefined)
        return { text: `${name} ${version} ${keys.glob(list)[0]?.value ?? NONE} ${NONE} end`, warnings: [] };
      const values = [ownKey, SHARED_KEY].map((key) => {
        const pair = keys.get(key);
        if (pair === undefined) throw new ConfetdError('template', `${path}:1:1: key does not exist: ${key}`);
        return pair.value;
      });
      return { text: `${source} ${values.join(' ')} end`, warnings: [] };
    },
  };
}
