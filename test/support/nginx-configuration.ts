import { NodeClock } from '../../src/lib/node/clock.ts';
import {
  type NginxConfiguration,
  readConfiguration,
} from '../../src/services/drivers/nginx/configuration.ts';
import { FileCache, type FileDeps, Snapshot } from '../../src/services/drivers/nginx/files.ts';
import { linuxFiles } from '../../src/services/os/linux/files.ts';

/** Reads a configuration of nginx from the real disk, with the contents in `changed` in place of those at their paths. */
export async function readNginx(
  main: string,
  changed: Readonly<Record<string, string | undefined>> = {},
  host: FileDeps = { files: linuxFiles, clock: new NodeClock() },
  cache = new FileCache(host),
): Promise<NginxConfiguration> {
  const snapshot = new Snapshot(host, cache);
  const overlay = new Map<string, Buffer | undefined>();
  for (const [dest, text] of Object.entries(changed)) {
    await snapshot.addDestination(dest);
    overlay.set(dest, text === undefined ? undefined : Buffer.from(text));
  }
  return readConfiguration(main, snapshot, overlay);
}
