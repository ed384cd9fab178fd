import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Child } from '../../support/child.ts';
import {
  claimPort,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';

export const USER = 'web';
export const PASSWORD = 'p:w ö';
/** The only keys that the user may write. */
const OWN_PREFIX = '/web/';

const SETUP = [
  ['user', 'add', `root:${PASSWORD}`],
  ['user', 'grant-role', 'root', 'root'],
  ['role', 'add', 'web'],
  ['role', 'grant-permission', 'web', 'readwrite', OWN_PREFIX, '--prefix'],
  ['role', 'grant-permission', 'web', 'read', '/shared/', '--prefix'],
  ['user', 'add', `${USER}:${PASSWORD}`],
  ['user', 'grant-role', USER, 'web'],
  ['put', '/shared/name', 'all'],
  ['auth', 'enable'],
];

/** A confetd with the certificates that `confetctl certs init` makes, and with a user who may write only one prefix. */
export class SecuredStore {
  readonly port: number;
  readonly #directory: string;
  #child: Child;

  private constructor(port: number, directory: string) {
    this.port = port;
    this.#directory = directory;
    this.#child = this.#spawn();
  }

  static async start(): Promise<SecuredStore> {
    const directory = scratch();
    expect(await runConfetctl(['certs', 'init', 'a=127.0.0.1,localhost'], { cwd: directory })).toMatchObject({
      code: 0,
    });
    const [port, peerPort] = [await claimPort(), await claimPort()];
    const config = 'certs/a/confetd.yml';
    const text = readFileSync(join(directory, config), 'utf8');
    writeFiles(directory, {
      [config]: text.replaceAll(':2379', `:${port}`).replaceAll(':2380', `:${peerPort}`),
    });
    const store = new SecuredStore(port, directory);
    await store.#waitUntilHealthy();
    for (const command of SETUP) expect(await store.#runConfetctl(command)).toMatchObject({ code: 0 });
    return store;
  }

  /** Paths of the CA certificate, and of the client certificate and key. */
  get files(): { readonly ca: string; readonly cert: string; readonly key: string } {
    const path = (name: string): string => join(this.#directory, 'certs/a', name);
    return { ca: path('ca.crt'), cert: path('client.crt'), key: path('client.key') };
  }

  /** The environment that passes the endpoint and the credentials to the Python and Go clients. */
  get env(): Readonly<Record<string, string>> {
    const { ca, cert, key } = this.files;
    const endpoint = `127.0.0.1:${this.port}`;
    return { ENDPOINT: endpoint, CA: ca, CERT: cert, KEY: key, STORE_USER: USER, STORE_PASSWORD: PASSWORD };
  }

  /** Restarts confetd, which invalidates all auth tokens. */
  async restart(): Promise<void> {
    await this.#child.end('SIGTERM');
    this.#child = this.#spawn();
    await this.#waitUntilHealthy();
  }

  #spawn(): Child {
    return spawnConfetd(['--no-render', '--config-file', 'certs/a/confetd.yml'], { cwd: this.#directory });
  }

  async #waitUntilHealthy(): Promise<void> {
    await eventually(
      async () => expect(await this.#runConfetctl(['endpoint', 'health'])).toMatchObject({ code: 0 }),
      { timeoutMs: 60_000, what: () => this.#child.output },
    );
  }

  /** Runs confetctl with the administrator's certificate. */
  #runConfetctl(args: readonly string[]) {
    const path = (name: string): string => join(this.#directory, 'certs/admin', name);
    const tls = ['--cacert', path('ca.crt'), '--cert', path('client.crt'), '--key', path('client.key')];
    return runConfetctl(['--endpoints', `https://127.0.0.1:${this.port}`, ...tls, ...args]);
  }
}
