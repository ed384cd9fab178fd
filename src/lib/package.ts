/**
 * Access to confetd's own files and code. They are in the directory of the npm package, or they are assets of the
 * executable (docs/decisions/0028), which has no directory.
 */
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import sea from 'node:sea';

/**
 * The directory that has package.json: two levels above this module, in src/lib/ as in the bundle in dist/main/. In the
 * executable, it is the path of the executable itself, which is good for messages only.
 */
export const PACKAGE_ROOT = resolve(import.meta.dirname, '../..');

/** Whether this is the single executable. */
export function isExecutable(): boolean {
  return sea.isSea();
}

/** Reads a file of the package, such as `src/assets/recipes/nginx.toml`. Throws if there is none. */
export function readPackageFile(path: string): Buffer {
  return isExecutable() ? Buffer.from(sea.getAsset(path)) : readFileSync(join(PACKAGE_ROOT, path));
}

/** Lists the files below a directory of the package, sorted, as paths relative to that directory. */
export function listPackageFiles(directory: string): string[] {
  if (isExecutable()) {
    const assets = sea.getAssetKeys().filter((path) => path.startsWith(`${directory}/`));
    return assets.map((path) => path.slice(directory.length + 1)).sort();
  }
  const root = join(PACKAGE_ROOT, directory);
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(root, name)).isFile()).sort();
}

/** The command that starts a helper process. The names are entries in build.ts. */
export function helperCommand(
  name: `${'account' | 'mount' | 'sandbox'}-helper`,
): [program: string, script: string] {
  if (!isExecutable()) return [process.execPath, join(PACKAGE_ROOT, `dist/main/${name}.cjs`)];
  // After an update, the file at the executable's path may speak another protocol.
  const running = `/proc/${readlinkSync('/proc/self')}/exe`;
  return [readlinkSync(running) === process.execPath ? process.execPath : running, `__${name}`];
}

/** The packages that synchronous code loads on first use. build.ts makes a file of each. */
interface LazyPackages {
  /** The package has types only for its main module, which has the same functions. */
  'crc-32/crc32c.js': typeof import('crc-32');
  diff: typeof import('diff');
  'handlebars/dist/handlebars.js': typeof import('handlebars');
  re2js: typeof import('re2js');
  'sorted-btree': typeof import('sorted-btree');
  /** A file of the bundle that has only a default export is that export itself. */
  'string-width': typeof import('string-width') | typeof import('string-width').default;
  'toml-eslint-parser': typeof import('toml-eslint-parser');
  yaml: typeof import('yaml');
}

/** Loads a package where `await import()` can't be used. */
export function loadPackage<Name extends keyof LazyPackages>(name: Name): LazyPackages[Name] {
  // Tests run src/ as ES modules.
  if (!import.meta.filename.endsWith('.cjs')) return createRequire(import.meta.url)(name);
  return require(`./package-${name.split('/')[0]}.cjs`);
}
