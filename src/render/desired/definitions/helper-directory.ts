import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf, systemCode } from '../../../lib/index.ts';
import { decodeText } from '../../../lib/text/index.ts';
import type { Helpers, HelperTexts } from '../../../templates/index.ts';
import { isHelperFile } from '../../confdir/index.ts';
import type { DesiredDeps } from '../deps.ts';

export type HelperDeps = Pick<DesiredDeps, 'files' | 'loadHelpers' | 'completeFiles'>;

/** The helpers in a directory. Their files run again only when one of them has changed, come or gone. */
export class HelperDirectory {
  readonly path: string;
  readonly #deps: HelperDeps;
  #loaded: { readonly versions: readonly string[]; readonly helpers: Helpers | undefined } | undefined;
  /** Templates that are compiled together share one look at the directory. */
  #loading: Promise<Helpers | undefined> | undefined;

  constructor(path: string, deps: HelperDeps) {
    this.path = path;
    this.#deps = deps;
  }

  /** Returns the same object until a file changes; undefined if there is none. `timeoutMs` limits each file's run. */
  current(timeoutMs: number): Promise<Helpers | undefined> {
    this.#loading ??= this.#load(timeoutMs).finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  async #load(timeoutMs: number): Promise<Helpers | undefined> {
    const { files, loadHelpers, completeFiles } = this.#deps;
    if (loadHelpers === undefined || (await files.version(this.path)) === 'missing') return undefined;
    const paths = await files.list(this.path).then(
      (names) => names.filter(isHelperFile).map((name) => join(this.path, name)),
      // Reading it as a file then fails too, which reports it.
      (error: unknown) => (systemCode(error) === 'ENOTDIR' ? [] : [this.path]),
    );
    paths.sort();
    // The versions are read before the files, so a file that changes meanwhile is loaded again the next time.
    // Closing a file doesn't change its version on disk, but ends the error of one that was being written.
    const versions = await Promise.all(
      paths.map(
        async (path) => `${path} ${await files.version(path)} ${completeFiles?.isBeingWritten(path)}`,
      ),
    );
    if (!isDeepStrictEqual(versions, this.#loaded?.versions)) {
      const helpers = paths.length === 0 ? undefined : await loadHelpers(await this.#read(paths), timeoutMs);
      this.#loaded = { versions, helpers };
    }
    return this.#loaded?.helpers;
  }

  async #read(paths: readonly string[]): Promise<HelperTexts> {
    const { files, completeFiles } = this.#deps;
    const read = (path: string) =>
      (completeFiles?.read(path, () => files.read(path)) ?? files.read(path))
        .then((file) => (file ? decodeText(file.content, path) : { error: 'there is no such file' }))
        .catch((error: unknown) => ({ error: messageOf(error) }));
    return new Map(await Promise.all(paths.map(async (path) => [path, await read(path)] as const)));
  }
}
