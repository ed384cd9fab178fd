import { hash } from 'node:crypto';
import type { Mirror } from '../../../backends/index.ts';
import { ConfetdError } from '../../../lib/index.ts';
import type { Template, TemplateDisk } from '../../../templates/index.ts';
import { TextDisk } from './saved-templates.ts';

/** A stored template at one revision. If it is missing or invalid, every render throws that error. */
export interface StoredVersion {
  readonly template: Template;
  readonly digest: string;
}

/** A preview compares two versions, and a rollout may need the last good one. */
const MAX_VERSIONS = 3;

/**
 * Stands for a template whose text is in the keys. It is compiled from the same keys that it is rendered with, so no
 * file ever mixes two revisions. For the same reason, there is no last valid version to fall back to.
 */
export class StoredTemplate implements Template {
  readonly files: readonly string[] = [];
  readonly #root: string;
  readonly #path: string;
  readonly #compile: (disk: TemplateDisk) => Promise<Template>;
  #versions: readonly StoredVersion[] = [];
  /** All files of a reconcile have the same keys. */
  readonly #byKeys = new WeakMap<Mirror, { revision: number; version: Promise<StoredVersion> }>();

  constructor(root: string, path: string, compile: (disk: TemplateDisk) => Promise<Template>) {
    this.#root = root;
    this.#path = path;
    this.#compile = compile;
  }

  render(): never {
    throw new ConfetdError('template', `${this.#path} hasn't been read from the store`);
  }

  /** Returns the same object as before if none of the template's keys has changed. Never rejects. */
  at(keys: Mirror): Promise<StoredVersion> {
    const known = this.#byKeys.get(keys);
    if (known?.revision === keys.revision) return known.version;
    const version = this.#load(keys);
    this.#byKeys.set(keys, { revision: keys.revision, version });
    return version;
  }

  async #load(keys: Mirror): Promise<StoredVersion> {
    const texts = new Map(keys.templates(`${this.#root}/`).map(({ key, value }) => [key, value]));
    const digestOf = (names: readonly string[] = []): string => {
      const read = [...texts].filter(([key]) => names.some((name) => `${key}/`.startsWith(`${name}/`)));
      return hash('sha256', JSON.stringify(read)).slice(0, 16);
    };
    const same = this.#versions.find(({ template, digest }) => digestOf(template.sourceKeys) === digest);
    if (same !== undefined) return same;

    const disk = new TextDisk(texts);
    const opened = new Set([this.#path]);
    const compile = async (source: TemplateDisk): Promise<Template> => {
      if (texts.get(this.#path)) return await this.#compile(source);
      const advice = 'store it with confetctl apply --template-set';
      throw new ConfetdError('template', `the template ${this.#path} is missing or empty: ${advice}`);
    };
    const template = await compile({
      list: (directory) => disk.list(directory),
      open(path) {
        opened.add(path);
        return disk.open(path);
      },
    }).then(
      (compiled): Template => ({ ...compiled, sourceKeys: [...new Set([...compiled.files, ...opened])] }),
      (error: unknown): Template => ({
        files: [...opened],
        sourceKeys: [...opened],
        render() {
          throw error;
        },
      }),
    );
    const version = { template, digest: digestOf(template.sourceKeys) };
    this.#versions = [version, ...this.#versions].slice(0, MAX_VERSIONS);
    return version;
  }
}
