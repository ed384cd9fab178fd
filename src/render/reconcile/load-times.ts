import type { Services } from '../../services/index.ts';
import { inRole, type Resource } from '../confdir/index.ts';
import type { FileNow } from '../disk/index.ts';

/** Linux counts the age of a process in ticks of 10 ms. */
const RESOLUTION_MS = 10;

/** Compares files with the times at which their services have last read them. Asks only once for each service and role. */
export class LoadTimes {
  readonly #services: Services;
  readonly #times = new Map<string, Promise<number | undefined> | undefined>();

  constructor(services: Services) {
    this.#services = services;
  }

  /** False unless the service runs, and its processes show that it can't have read the file as it is. */
  async isNewer(resource: Resource, { content, changedAtMs }: FileNow): Promise<boolean> {
    const { service, role } = inRole(resource, [content]);
    if (service === undefined) return false;
    const key = `${service.id}\n${role}`;
    if (!this.#times.has(key)) this.#times.set(key, this.#services(service).process?.loadedAt?.(role));
    const loadedAt = await this.#times.get(key);
    return loadedAt !== undefined && changedAtMs > loadedAt + RESOLUTION_MS;
  }
}
