import { ConfetdError, messageOf } from '../../lib/index.js';
import { type Disk, readFile, writeFile } from '../../lib/io/index.js';
import { isHttpUrl } from './member-urls.js';

const MAX_BYTES = 1 << 20;

/** How to find the members of a cluster again. */
export interface SavedCluster {
  readonly peerUrls: readonly string[];
  /** As members report it; undefined in a file of etcd's proxy. */
  readonly clusterId: string | undefined;
}

/**
 * The members' peer URLs and the cluster's ID in `DIRECTORY/proxy/cluster`, the file that etcd's proxy uses. It outlives a restart, so that
 * the proxy finds the cluster even if all of its initial members have been replaced.
 */
export class SavedPeers {
  readonly #disk: Disk;
  readonly #directory: string;

  /** `directory`: the data directory, which must exist. */
  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = `${directory}/proxy`;
  }

  /** Undefined if nothing was saved. Fails with `data_dir` if the file is damaged. */
  async read(): Promise<SavedCluster | undefined> {
    const path = `${this.#directory}/cluster`;
    if (!(await this.#disk.exists(path))) return undefined;
    try {
      const saved: unknown = JSON.parse((await readFile(this.#disk, path)).subarray(0, MAX_BYTES).toString());
      const { PeerURLs: urls, ClusterID: clusterId } = saved as Readonly<Record<string, unknown>>;
      if (clusterId !== undefined && typeof clusterId !== 'string')
        throw new Error('ClusterID is not a string');
      if (Array.isArray(urls) && urls.length > 0 && urls.every((url) => typeof url === 'string')) {
        const faulty = urls.find((url) => !isHttpUrl(url));
        if (faulty === undefined) return { peerUrls: urls, clusterId };
      }
      throw new Error('expected {"PeerURLs":["http://HOST:2380"]}');
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `${path}: ${messageOf(error)}; remove the file to use --initial-cluster again`,
        { cause: error },
      );
    }
  }

  /** Replaces the file completely or not at all. */
  async write({ peerUrls, clusterId }: SavedCluster): Promise<void> {
    const path = `${this.#directory}/cluster`;
    await this.#disk.makeDirectory(this.#directory);
    await this.#disk.remove(`${path}.bak`);
    const content = JSON.stringify({ PeerURLs: peerUrls, ClusterID: clusterId });
    await writeFile(this.#disk, `${path}.bak`, [Buffer.from(content)]);
    await this.#disk.rename(`${path}.bak`, path);
    await this.#disk.syncDirectory(this.#directory);
  }
}
