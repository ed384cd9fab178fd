import type { StartInspector } from '../check/inspector.js';
import type { Driver } from '../driver.js';
import type { Host } from '../host.js';
import { recipeDriver } from '../recipe-driver.js';
import { readNginxWarnings } from './warnings.js';

export function nginxDriver(host: Host, inspector: StartInspector): Driver {
  return { ...recipeDriver(host, inspector), readWarnings: readNginxWarnings };
}
