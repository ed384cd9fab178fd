import { inSubtrees, type Mirror, outermostSubtrees, type Pair } from '../../../backends/index.ts';
import { ConfetdError, messageOf } from '../../../lib/index.ts';
import type { Template, TemplateDisk } from '../../../templates/index.ts';
import type { RenderFiles } from '../../disk/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import { digestOf, readTexts, TextDisk } from './saved-templates.ts';

/** A stored template at one revision. */
interface StoredVersion {
  readonly template: Template & { readonly sourceKeys: readonly string[] };
  /** The same as for these texts on disk. */
  readonly digest: string;
  /** Why it doesn't compile. Each render then fails with that, and so still depends on the template's keys. */
  readonly error: string | undefined;
  /** What the store had at and below the `sourceKeys`. */
  readonly pairs: readonly Pair[];
}

type Compile = (disk: TemplateDisk) => Promise<Template>;

/** The present one, a proposed one, and the last good one of a rollout. */
const MAX_VERSIONS = 3;

/**
 * Stands for a template whose text is in the keys. It is compiled from the same keys that it is rendered with, so no
 * file ever mixes two revisions. For the same reason, there is no last valid version to fall back to.
 */
export class StoredTemplate implements Template {
  readonly files: readonly string[];
  readonly namedFiles: readonly string[];
  readonly #root: string;
  readonly #path: string;
  readonly #helperFiles: Pick<RenderFiles, 'read'>;
  readonly #compile: Compile;
  /** The most recently used one first. */
  #versions: readonly StoredVersion[] = [];
  #loading: Promise<StoredVersion> | undefined;

  constructor(root: string, path: string, helperFiles: Pick<RenderFiles, 'read'>, compile: Compile) {
    this.files = [path];
    this.namedFiles = this.files;
    this.#root = root;
    this.#path = path;
    this.#helperFiles = helperFiles;
    this.#compile = compile;
  }

  render(): never {
    throw new ConfetdError('internal', `${this.#path} hasn't been read from the store`);
  }

  /** Returns the same object as before if none of the template's keys has changed. Never rejects. */
  async at(keys: Mirror): Promise<StoredVersion> {
    // The items of a `for_each` ask at the same time, and only the first must compile.
    while (this.#loading !== undefined) await this.#loading;
    let version = this.#versions.find((one) => isVersionOf(keys, one));
    if (version === undefined) {
      this.#loading = this.#load(keys);
      version = await this.#loading;
      this.#loading = undefined;
    }
    this.#versions = [...new Set([version, ...this.#versions])].slice(0, MAX_VERSIONS);
    return version;
  }

  async #load(keys: Mirror): Promise<StoredVersion> {
    const texts = new Map(pairsAt(keys, [this.#root]).map(({ key, value }) => [key, value]));
    const disk = new TextDisk(texts);
    const opened = new Set([this.#path]);
    let template: Template;
    let error: string | undefined;
    try {
      if (!texts.get(this.#path)) {
        const advice = 'store it in the embedded store or etcd, with confetctl apply --template-set';
        throw new ConfetdError('template', `the template ${this.#path} is missing or empty: ${advice}`);
      }
      template = await this.#compile({
        list: (directory) => disk.list(directory),
        open(path) {
          opened.add(path);
          return disk.open(path);
        },
      });
    } catch (thrown) {
      error = messageOf(thrown);
      const render = (): never => {
        throw thrown;
      };
      template = { files: [...opened], namedFiles: this.namedFiles, render };
    }
    // The other files are helpers.
    const stored = [...opened, ...template.files].filter((path) => inSubtrees([this.#root], path));
    const known = new Map(stored.map((path) => [path, texts.get(path)]));
    const digest = digestOf(await readTexts(template.files, this.#helperFiles, known));
    const sourceKeys = outermostSubtrees(stored);
    return { template: { ...template, sourceKeys }, digest, error, pairs: pairsAt(keys, sourceKeys) };
  }
}

/** Only a store has templates: another backend can't change them and the keys in one revision. */
function pairsAt(keys: Mirror, paths: readonly string[]): readonly Pair[] {
  return hasHistory(keys.origin) ? paths.flatMap((path) => keys.templates(path)) : [];
}

/**
 * Revisions don't tell versions apart, because all proposed changes have the next one. Unchanged keys share their
 * strings, so comparing those costs no more.
 */
function isVersionOf(keys: Mirror, { template, pairs }: StoredVersion): boolean {
  const now = pairsAt(keys, template.sourceKeys);
  return (
    now.length === pairs.length &&
    now.every(({ key, value }, index) => key === pairs[index]?.key && value === pairs[index].value)
  );
}
