import { join } from 'node:path';
import type { Reader } from '../../e2e/how-to/reader.ts';
import { Page } from '../../e2e/operations/lan.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { ContainerHost } from '../image/container-host.ts';
import { createBaseImages } from '../image/images.ts';

/** Stands in for the image that Kubernetes starts first in each pod. It only collects orphans, until it is stopped. */
const PAUSE = `FROM debian:bookworm-slim
USER 65535
ENTRYPOINT ["perl", "-e", "$SIG{CHLD} = 'IGNORE'; $SIG{TERM} = sub { exit }; sleep while 1"]`;

/** Builds the images `confetd` and `web` as the guides say, and `pause`. Returns the path of an archive with all three. */
export async function buildImages(sidecarGuide: Reader): Promise<string> {
  const host = await ContainerHost.start();
  try {
    await createBaseImages(host);
    await host.sh(new Page('how-to/containers.md').block('build'));
    writeFiles(sidecarGuide.directory, {
      Dockerfile: sidecarGuide.block('image'),
      'pause/Dockerfile': PAUSE,
    });
    const archive = join(scratch(), 'images.tar');
    await host.sh(`cd ${sidecarGuide.directory}
      ${sidecarGuide.block('build web')}
      docker build -t pause pause
      docker save --output ${archive} confetd web pause`);
    return archive;
  } finally {
    await host.stop();
  }
}
