import { resolve } from 'node:path';
import { BUILD_TIMEOUT_MS, COMMAND_TIMEOUT_MS, succeed } from '../../support/builds.ts';
import { Child, type Result, run } from '../../support/child.ts';
import { eventually } from '../../support/daemon.ts';
import { startDockerDaemon } from '../../support/docker-daemon.ts';
import { IsolatedHost } from '../../support/isolated-host.ts';

/** What `docker inspect` says about a container's health checks. */
interface Health {
  readonly Status: string;
  readonly Log: readonly { readonly Start: string; readonly ExitCode: number }[];
}

/**
 * A machine with Docker, Compose and a network of its own, from which builds can download packages. Its images stay in
 * out/test-image, so only the first build takes minutes.
 */
export class ContainerHost {
  readonly #pid: number;
  readonly #env: Readonly<Record<string, string>>;
  readonly stop: () => Promise<void>;

  private constructor(pid: number, env: Readonly<Record<string, string>>, stop: () => Promise<void>) {
    this.#pid = pid;
    this.#env = env;
    this.stop = stop;
  }

  static async start(): Promise<ContainerHost> {
    const client = (await succeed('test/support/peers/docker.sh', [], BUILD_TIMEOUT_MS)).trim();
    const host = await IsolatedHost.start();
    // slirp4netns forwards outgoing connections and DNS queries, without a change to this machine's network.
    await new Child('slirp4netns', ['--configure', `${host.pid}`, 'tap0']).printed('received tapfd');
    await host.setEtc({ 'resolv.conf': 'nameserver 10.0.2.3\n' });
    const { env, stop } = await startDockerDaemon(host, resolve('out/test-image'));
    const PATH = `${client}/bin:${process.env.PATH}`;
    return new ContainerHost(host.pid, { ...env, PATH, DOCKER_CONFIG: client }, stop);
  }

  /** Removes all containers, volumes and networks, and keeps the images. */
  async clear(): Promise<void> {
    await this.sh(`docker ps --all --quiet | xargs -r docker rm --force
      docker volume ls --quiet | xargs -r docker volume rm
      docker network prune --force`);
  }

  /** Runs a script with `bash -e` in the checkout. */
  run(script: string): Promise<Result> {
    const enter = ['--target', `${this.#pid}`, '--mount', '--net', 'env', '-C', process.cwd()];
    return run('nsenter', [...enter, 'bash', '-ec', script], { env: this.#env, timeoutMs: BUILD_TIMEOUT_MS });
  }

  /** Like {@link run}, but returns standard output, and rejects if the script fails. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script);
    if (code !== 0) throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  logs(container: string): Promise<string> {
    return this.sh(`docker logs ${container} 2>&1`);
  }

  /** Repeats a script until it succeeds. */
  eventually(script: string): Promise<string> {
    return this.#retry(script, () => this.sh(script));
  }

  /** Waits until each container has passed a health check that Docker began after this call. */
  async healthy(...containers: readonly string[]): Promise<void> {
    const since = Date.now();
    for (const container of containers)
      await this.#retry(`the health check of ${container}`, async () => {
        const health = await this.sh(`docker inspect --format '{{json .State.Health}}' ${container}`);
        const { Status, Log }: Health = JSON.parse(health);
        const passed = Log.some(({ Start, ExitCode }) => Date.parse(Start) >= since && ExitCode === 0);
        if (Status !== 'healthy' || !passed) throw new Error(health);
      });
  }

  /** Repeats `attempt` until it succeeds. If it never does, the error has the logs of all containers. */
  async #retry<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    try {
      return await eventually(attempt, { timeoutMs: COMMAND_TIMEOUT_MS });
    } catch (cause) {
      const logs = await this.sh("docker ps --all --format '{{.Names}}' | xargs -rtn1 docker logs 2>&1");
      throw new Error(`${what} has never succeeded:\n${logs}`, { cause });
    }
  }
}
