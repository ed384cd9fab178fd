import * as v from 'valibot';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { type Disk, readFile, writeFile } from '../../lib/io/index.ts';
import { isHttpUrl } from './member-urls.ts';

const MAX_BYTES = 1 << 20;

const EXPECTED = 'expected {"PeerURLs":["http://HOST:2380"]}';
const ClusterFile = v.object(
  {
    ClusterID: v.optional(v.string('ClusterID is not a string')),
    PeerURLs: v.pipe(
      v.array(v.pipe(v.string(EXPECTED), v.check(isHttpUrl, EXPECTED)), EXPECTED),
      v.nonEmpty(EXPECTED),
    ),
  },
  EXPECTED,
);

/** How to find the members of a cluster again. */
export interface SavedCluster {
  readonly peerUrls: readonly string[];
  /** In hexadecimal, as members report it; undefined in a file of etcd's proxy. */
  readonly clusterId: string | undefined;
}

/**
 * Stores the members' peer URLs and the cluster's ID in `DIRECTORY/proxy/cluster`, the file that etcd's proxy uses, so
 * that after a restart the proxy finds the cluster even if all of its initial members have been replaced.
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
      const { PeerURLs, ClusterID } = v.parse(ClusterFile, saved);
      return { peerUrls: PeerURLs, clusterId: ClusterID };
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `${path}: ${messageOf(error)}; remove the file to use --initial-cluster again`,
        { cause: error },
      );
    }
  }

  /** Replaces the file atomically. */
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
