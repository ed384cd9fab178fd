import { COMMAND_TIMEOUT_MS } from './builds.ts';
import { scratch } from './daemon.ts';
import type { IsolatedHost } from './isolated-host.ts';

/**
 * Starts Docker's daemon on `host`, apart from any that this machine runs. It keeps its images and volumes in the
 * directory `data`. The variables `env` select it for a client, and `stop` also kills its containers.
 */
export async function startDockerDaemon(host: IsolatedHost, data: string) {
  const env = { DOCKER_HOST: `unix://${scratch()}/docker.sock` };
  await host.sh('mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /etc/docker');
  const flags = [`--host=${env.DOCKER_HOST}`, `--data-root=${data}`, '--storage-driver=overlay2'];
  const daemon = host.spawn(0, ['dockerd', ...flags]);
  await daemon.printed('API listen on', COMMAND_TIMEOUT_MS);
  const stop = async (): Promise<void> => {
    // A test may have paused the daemon.
    daemon.signal('SIGCONT');
    await host.spawn(0, ['sh', '-c', 'docker ps --quiet | xargs -r docker kill'], env).exited;
    await daemon.end('SIGTERM');
  };
  return { daemon, env, stop };
}
