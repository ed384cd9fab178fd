import { resolve } from 'node:path';

/**
 * The directory of this package, which has package.json, the recipes (built-in settings for known services) and the
 * samples. It is two levels above this module, in src/lib/ as in the bundle in dist/main/.
 */
export const PACKAGE_ROOT = resolve(import.meta.dirname, '../..');
