import { execFileSync } from 'node:child_process';
import { chownSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

const isRoot = process.getuid?.() === 0;

/** PostgreSQL doesn't run as root. Debian's package creates this user. */
const USER = 'postgres';
const AS_USER = isRoot ? ['setpriv', '--reuid', USER, '--regid', USER, '--clear-groups'] : ['env'];

export const PASSWORD = 'secret';

/** The TTL of the leader lock, in seconds. Patroni allows no less. */
const TTL_S = 20;

/** One PostgreSQL under Patroni's control. */
export class PatroniNode {
  readonly name: string;
  readonly #directory: string;
  readonly #ports: { readonly postgres: number; readonly rest: number };
  #patroni: Child | undefined;

  private constructor(name: string, directory: string, ports: { postgres: number; rest: number }) {
    this.name = name;
    this.#directory = directory;
    this.#ports = ports;
  }

  /** `store` is the section of Patroni's settings that configures its store, such as `{ etcd: … }`. */
  static async create(name: string, store: object): Promise<PatroniNode> {
    const directory = scratch();
    const node = new PatroniNode(name, directory, { postgres: await claimPort(), rest: await claimPort() });
    writeFiles(directory, { 'patroni.yml': JSON.stringify(node.#settings(store)) });
    if (isRoot) chownSync(directory, ...idsOf(USER));
    return node;
  }

  start(): void {
    const [program, ...args] = [...AS_USER, peer('patroni') ?? 'patroni', 'patroni.yml'];
    this.#patroni = new Child(program, args, { cwd: this.#directory, env: { HOME: this.#directory } });
  }

  /** Sends SIGKILL to Patroni and PostgreSQL. */
  async kill(): Promise<void> {
    await this.#patroni?.end('SIGKILL');
    const pid = this.#postmaster;
    if (pid !== undefined) process.kill(pid, 'SIGKILL');
  }

  /** Stops Patroni gracefully, which also stops PostgreSQL. */
  async stop(): Promise<void> {
    const { running = false } = this.#patroni ?? {};
    if (running) await this.#patroni?.end('SIGTERM');
  }

  /** Resolves when this node is the `primary` and accepts writes, or is a running `replica`. */
  async waitForRole(role: 'primary' | 'replica', timeoutMs: number): Promise<void> {
    const reached = await eventually(
      async () => {
        if (this.#patroni?.running !== true) return false;
        const { status } = await this.#get(role);
        if (status !== 200) throw new Error(`status ${status}`);
        // Patroni reports a primary as soon as it has the lock, before PostgreSQL is promoted.
        const isInRecovery = await this.sql('SELECT pg_is_in_recovery()');
        if (isInRecovery !== (role === 'replica' ? 't' : 'f')) throw new Error('not promoted yet');
        return true;
      },
      { timeoutMs, what: () => `${this.name} is not a ${role}:\n${this.output}` },
    );
    if (!reached) throw new Error(`Patroni has exited:\n${this.output}`);
  }

  /**
   * `timeline` changes with each promotion. `dcs_last_seen` is when Patroni last reached the store, in Unix seconds.
   */
  async state(): Promise<{ readonly timeline: number; readonly dcs_last_seen: number }> {
    return (await (await this.#get('patroni')).json()) as Awaited<ReturnType<PatroniNode['state']>>;
  }

  /** Runs a command with psql, and returns its output. */
  async sql(command: string): Promise<string> {
    const port = String(this.#ports.postgres);
    const { code, stdout, stderr } = await run(
      join(binDirectory(), 'psql'),
      ['-h', '127.0.0.1', '-p', port, '-U', 'postgres', '-Atqc', command],
      { env: { PGPASSWORD: PASSWORD } },
    );
    if (code !== 0) throw new Error(`${this.name}: ${stderr}`);
    return stdout.trim();
  }

  get output(): string {
    return this.#patroni?.output.slice(-5_000) ?? '(not started)';
  }

  get #postmaster(): number | undefined {
    try {
      return Number(readFileSync(join(this.#directory, 'data/postmaster.pid'), 'utf8').split('\n')[0]);
    } catch {
      return undefined;
    }
  }

  #get(path: string): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#ports.rest}/${path}`, { signal: AbortSignal.timeout(5_000) });
  }

  /** The example in Patroni's documentation, with shorter times. */
  #settings(store: object) {
    const [postgres, rest] = [this.#ports.postgres, this.#ports.rest].map((port) => `127.0.0.1:${port}`);
    return {
      scope: 'batman',
      name: this.name,
      restapi: { listen: rest, connect_address: rest },
      ...store,
      bootstrap: {
        dcs: { ttl: TTL_S, loop_wait: 2, retry_timeout: 5, postgresql: { use_pg_rewind: true } },
        initdb: [{ encoding: 'UTF8' }, 'data-checksums'],
        pg_hba: ['host replication replicator 127.0.0.1/32 md5', 'host all all 127.0.0.1/32 md5'],
      },
      postgresql: {
        listen: postgres,
        connect_address: postgres,
        data_dir: join(this.#directory, 'data'),
        bin_dir: binDirectory(),
        pgpass: join(this.#directory, 'pgpass'),
        authentication: {
          replication: { username: 'replicator', password: PASSWORD },
          superuser: { username: 'postgres', password: PASSWORD },
        },
        parameters: { unix_socket_directories: this.#directory },
      },
    };
  }
}

/** The directory with PostgreSQL's programs. */
function binDirectory(): string {
  return dirname(realpathSync(peer('postgres') ?? ''));
}

function idsOf(user: string): [uid: number, gid: number] {
  const id = (flag: string): number => Number(execFileSync('id', [flag, user], { encoding: 'utf8' }));
  return [id('-u'), id('-g')];
}
