import { onTestFinished } from 'vitest';
import { COMMAND_TIMEOUT_MS } from '../../support/builds.js';
import { type Result, run } from '../../support/child.js';
import { eventually } from '../../support/daemon.js';
import { IsolatedHost } from '../../support/isolated-host.js';
import { VARIABLES } from './images.js';

const SOCKET = '/run/podman.sock';

/** Lets scripts be typed as the docs have them. */
const DOCKER = `docker() {
  if [ "$1" = compose ]; then shift; DOCKER_HOST=unix://${SOCKET} docker-compose "$@"; else podman "$@"; fi
}`;

/** A machine with podman, the tests' images and a network of its own. Its containers and volumes end with the test. */
export class ContainerHost {
  readonly #host: IsolatedHost;

  private constructor(host: IsolatedHost) {
    this.#host = host;
  }

  static async start(): Promise<ContainerHost> {
    const isolated = await IsolatedHost.start();
    await isolated.sh('mount -t tmpfs tmpfs /run');
    const host = new ContainerHost(isolated);
    const api = isolated.spawn(0, [
      'env',
      ...VARIABLES,
      'podman',
      'system',
      'service',
      '-t0',
      `unix://${SOCKET}`,
    ]);
    onTestFinished(async () => {
      await host.sh(
        'podman rm --all --force --time 0; podman volume prune --force; podman network prune --force',
      );
      await api.end('SIGTERM');
      process.kill(isolated.pid, 'SIGKILL');
    });
    await eventually(() => host.sh(`test -S ${SOCKET}`));
    return host;
  }

  /** Runs a script with `bash -e` in the checkout. `docker` is podman. */
  run(script: string): Promise<Result> {
    const enter = [
      '--target',
      `${this.#host.pid}`,
      '--mount',
      '--net',
      'env',
      '-C',
      process.cwd(),
      ...VARIABLES,
    ];
    return run('nsenter', [...enter, 'bash', '-ec', `${DOCKER}\n${script}`], {
      timeoutMs: COMMAND_TIMEOUT_MS,
    });
  }

  /** Like {@link run}, but returns standard output, and rejects if the script fails. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script);
    if (code !== 0) throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  async logs(container: string): Promise<string> {
    return (await this.run(`podman logs ${container} 2>&1`)).stdout;
  }

  /** Repeats a script until it succeeds. If it never does, the error has the logs of all containers. */
  async eventually(script: string): Promise<string> {
    try {
      // Each call of podman takes much CPU.
      return await eventually(() => this.sh(`${script} || { sleep 1; false; }`), {
        timeoutMs: COMMAND_TIMEOUT_MS,
      });
    } catch (cause) {
      throw new Error(
        `${script} has never succeeded:\n${await this.logs('--names $(podman ps --all --quiet)')}`,
        {
          cause,
        },
      );
    }
  }

  /** Waits until the image's health check passes. Without systemd, podman doesn't run it by itself. */
  async healthy(...containers: readonly string[]): Promise<void> {
    for (const container of containers) await this.eventually(`podman healthcheck run ${container}`);
  }
}
