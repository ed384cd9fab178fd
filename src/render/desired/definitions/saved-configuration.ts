import { hash } from 'node:crypto';
import { join, relative } from 'node:path';
import * as v from 'valibot';
import { messageOf, type StateFileName } from '../../../lib/index.ts';
import type { Log } from '../../../lib/io/index.ts';
import { isRecord } from '../../../lib/text/index.ts';
import type { ConfdFile } from '../../confdir/index.ts';
import type { StateDirectory } from '../../disk/index.ts';
import type { TemplateTexts } from './saved-templates.ts';

/** A saved file of conf.d. */
type ConfdCopy = Pick<ConfdFile, 'name' | 'text' | 'env'>;

export interface ConfigurationCopy {
  readonly files: readonly ConfdCopy[];
  /** See `Configuration.isEmpty`. */
  readonly isEmpty: boolean;
  /**
   * The paths in conf.d that have had an error ever since confetd first read conf.d with this state. Undefined if that
   * isn't known, as before the first read.
   */
  readonly invalidFromStart?: readonly string[] | undefined;
  /** By `templateId`. */
  readonly templates: ReadonlyMap<string, TemplateTexts>;
}

/** Name of the file in the state directory. */
const STATE_FILE: StateFileName = 'configuration';
/** Maximum length of all texts together, in characters. */
const MAX_LENGTH = 32 * 1024 * 1024;

/** Version 1. Paths are relative to the template directory, and each text is stored once. */
const DocumentSchema = v.object({
  version: v.literal(1),
  files: v.array(v.object({ name: v.string(), text: v.string(), env: v.custom<ConfdCopy['env']>(isRecord) })),
  isEmpty: v.boolean(),
  /** Missing in the files of the first release, which didn't keep track of it. */
  invalidFromStart: v.optional(v.array(v.string())),
  texts: v.array(v.string()),
  /** Template → its files → index in `texts`. */
  templates: v.record(v.string(), v.record(v.string(), v.number())),
});
type Document = v.InferOutput<typeof DocumentSchema>;

/**
 * The last valid version of conf.d and its templates, kept in the state directory for a restart that finds an error
 * in them. Like all state, it is readable only by its owner, and replaced as a whole.
 */
export class SavedConfiguration {
  readonly #state: StateDirectory;
  readonly #directory: string;
  readonly #log: Log;
  /** Hash of the last saved version. */
  #saved = '';

  /** `directory`: the template directory. */
  constructor(state: StateDirectory, directory: string, log: Log) {
    this.#state = state;
    this.#directory = directory;
    this.#log = log;
  }

  /** Returns an empty configuration if none was saved or it is damaged. */
  async load(): Promise<ConfigurationCopy> {
    try {
      const text = await this.#state.readText(STATE_FILE);
      if (text !== undefined) return this.#parse(text);
    } catch (error) {
      this.#log.warn(
        { error: messageOf(error) },
        `the saved configuration can't be used, files with an error have no previous version: ${messageOf(error)}`,
      );
    }
    return { files: [], isEmpty: false, templates: new Map() };
  }

  /** Never fails, since the running configuration doesn't depend on it. */
  async save({ files, isEmpty, invalidFromStart = [], templates }: ConfigurationCopy): Promise<void> {
    const texts = new Map<string, number>();
    const indexOf = (text: string): number => texts.getOrInsert(text, texts.size);
    const below = (path: string): string => relative(this.#directory, path);
    const document: Document = {
      version: 1,
      files: files.map(({ name, text, env }) => ({ name, text, env })),
      isEmpty,
      invalidFromStart: invalidFromStart.map(below),
      templates: Object.fromEntries(
        [...templates].map(([template, parts]) => [
          below(template),
          Object.fromEntries([...parts].map(([path, text]) => [below(path), indexOf(text)])),
        ]),
      ),
      texts: [...texts.keys()],
    };
    try {
      const length = [...files.map(({ text }) => text), ...texts.keys()].reduce(
        (sum, one) => sum + one.length,
        0,
      );
      if (length > MAX_LENGTH) throw new Error(`it has more than ${MAX_LENGTH} characters`);
      const content = `${JSON.stringify(document)}\n`;
      const digest = hash('sha256', content);
      if (digest === this.#saved) return;
      await this.#state.saveText(STATE_FILE, content);
      this.#saved = digest;
    } catch (error) {
      this.#log.warn(
        { error: messageOf(error) },
        `the configuration could not be saved, so a restart can't fall back to the current version: ${messageOf(error)}`,
      );
    }
  }

  #parse(content: string): ConfigurationCopy {
    const document: unknown = JSON.parse(content);
    if (!v.is(DocumentSchema, document)) throw new Error('it is damaged');
    const { files, isEmpty, texts, templates } = document;
    const read = Object.entries(templates).map(([template, parts]) => {
      const found = Object.entries(parts).map(
        ([path, index]) => [join(this.#directory, path), texts[index] ?? ''] as const,
      );
      return [join(this.#directory, template), new Map(found)] as const;
    });
    const invalidFromStart = document.invalidFromStart?.map((path) => join(this.#directory, path));
    return { files, isEmpty, invalidFromStart, templates: new Map(read) };
  }
}
