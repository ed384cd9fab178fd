import { join } from 'node:path';
import { succeed } from '../../support/builds.ts';
import { scratch } from '../../support/daemon.ts';

/** Returns a new directory with what `COPY --from` adds to an image. */
export async function portable(architecture: 'amd64' | 'arm64'): Promise<string> {
  const root = join(scratch(), 'root');
  await succeed('packaging/executable/portable', [`out/confetd-${architecture}`, root]);
  return root;
}
