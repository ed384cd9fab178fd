import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, relative, resolve } from 'node:path';

const SRC = resolve(import.meta.dirname, '../../src');

const NO_SOURCES = {
  version: 3,
  file: '',
  sources: [],
  sourcesContent: [],
  names: [],
  mappings: '',
  sourceRoot: '',
};

/** A file in dist/, which bundles several modules of src/. */
export class BundledFile {
  readonly #path: string;
  readonly #map: SourceMap;
  readonly #lineStarts: readonly number[];

  constructor(path: string) {
    this.#path = path;
    const map = `${path}.map`;
    // A file that contains only the bundler's runtime has no source map.
    this.#map = new SourceMap(existsSync(map) ? JSON.parse(readFileSync(map, 'utf8')) : NO_SOURCES);
    const text = readFileSync(this.#path, 'utf8');
    this.#lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  }

  /** The bundled modules, as paths relative to src/. */
  get modules(): readonly string[] {
    return this.#map.payload.sources.map((source) => this.#inSrc(source));
  }

  /** Returns the source module of the code at this offset, or undefined for the bundler's runtime. */
  moduleAt(offset: number): string | undefined {
    const line = this.#lineStarts.findLastIndex((start) => start <= offset);
    const entry = this.#map.findEntry(line, offset - (this.#lineStarts[line] ?? 0));
    return 'originalSource' in entry ? this.#inSrc(entry.originalSource) : undefined;
  }

  #inSrc(source: string): string {
    return relative(SRC, resolve(dirname(this.#path), source));
  }
}
