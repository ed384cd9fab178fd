import type { LayerKeys, Pair } from '../source.js';
import { cleanKey } from '../subtree.js';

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

/** If the layer is the environment: returns the variable that sets a key, under the name of that key. */
export function variableFor(layer: LayerKeys, key: string): Pair | undefined {
  if (layer.origin !== ENVIRONMENT || cleanKey(key) !== key) return undefined;
  const pair = layer.get(keyOfVariable(variableOfKey(key)));
  return pair && { ...pair, key };
}
