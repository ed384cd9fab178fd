import type { LayerKeys, Pair } from '../source.ts';
import { cleanKey } from '../subtree.ts';

/** The origin of the env backend's snapshots. */
export const ENVIRONMENT = 'env';

/** As in confd, `APP_DB_URL` is `/app/db/url`. */
export function keyOfVariable(variable: string): string {
  return cleanKey(`/${variable.toLowerCase().replaceAll('_', '/')}`);
}

/** The variable that sets a key: `APP_LOG_LEVEL` for `/app/log/level`, `/app/log_level` and `/app/log-level`. */
export function variableOfKey(key: string): string {
  return key.slice(1).replace(/[/.-]/g, '_').toUpperCase();
}

/** Matches where a word of a name in camel case begins, as in `logLevel` and `baseURLPath`. */
const WORD_BOUNDARY = /(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g;

/**
 * If the layer is the environment: returns the variable that sets a key, under the name that the env backend lists. For
 * `/app/logLevel`, that is `APP_LOGLEVEL` or else `APP_LOG_LEVEL`.
 */
export function listedVariable(layer: LayerKeys, key: string): Pair | undefined {
  if (layer.origin !== ENVIRONMENT || cleanKey(key) !== key) return undefined;
  const find = (name: string) => layer.get(keyOfVariable(variableOfKey(name)));
  return find(key) ?? (/[A-Z]/.test(key) ? find(key.replace(WORD_BOUNDARY, '_')) : undefined);
}

/** Like {@link listedVariable}, but under the name of the key. */
export function variableFor(layer: LayerKeys, key: string): Pair | undefined {
  const pair = listedVariable(layer, key);
  return pair && { ...pair, key };
}

/**
 * Whether a layer's pair replaces the values of lower layers. An empty variable doesn't, because that is what Compose and
 * shells pass for one that isn't defined.
 */
export function overrides(layer: LayerKeys, pair: Pair | undefined): boolean {
  return pair !== undefined && (pair.value !== '' || layer.origin !== ENVIRONMENT);
}

/**
 * Whether the layers beside the environment have keys below a name, and no value for it. A variable such as `MAIL` isn't
 * listed under that name then, because nothing can be both a value and a directory.
 */
export function isOnlyDirectory(layers: readonly LayerKeys[], name: string): boolean {
  const others = layers.filter(({ origin }) => origin !== ENVIRONMENT);
  // Consul stores a folder as a key without a value.
  return (
    others.some((layer) => hasKeysBelow(layer, name)) && others.every((layer) => !layer.get(name)?.value)
  );
}

export function hasKeysBelow(layer: LayerKeys, directory: string): boolean {
  let isFound = false;
  layer.scan(`${directory}/`, () => {
    isFound = true;
    return false;
  });
  return isFound;
}
