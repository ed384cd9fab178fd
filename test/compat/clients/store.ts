import { join } from 'node:path';
import { expect } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { KINDS, type Kind } from '../etcd/servers.ts';

/** With `https`, the store also requires a client certificate. */
export type Scheme = 'http' | 'https';

/** Each kind of store, with and without TLS. */
export const STORES = KINDS.flatMap((kind) =>
  (['http', 'https'] as const).map((scheme) => ({ kind, scheme })),
);

/** A single member of etcd or confetd. Both get the same flags. */
export class Store {
  readonly url: string;
  readonly #kind: Kind;
  readonly #directory: string;
  readonly #flags: readonly string[];
  readonly #children: Child[] = [];

  private constructor(kind: Kind, url: string, peerUrl: string) {
    this.url = url;
    this.#kind = kind;
    this.#directory = scratch();
    const { ca, cert, key, serverCert, serverKey } = this.files;
    const tls = [
      ...['--cert-file', serverCert, '--key-file', serverKey],
      ...['--trusted-ca-file', ca, '--client-cert-auth'],
      // etcd's gateway is a client of its own gRPC server, and the server's certificate is not valid for clients.
      ...['--client-cert-file', cert, '--client-key-file', key],
    ];
    this.#flags = [
      ...['--data-dir', join(this.#directory, 'data')],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', `default=${peerUrl}`],
      ...(this.#hasTls ? tls : []),
    ];
  }

  static async start(kind: Kind, scheme: Scheme): Promise<Store> {
    const [port, peerPort] = [await claimPort(), await claimPort()];
    const store = new Store(kind, `${scheme}://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`);
    if (store.#hasTls) {
      const created = await runConfetctl(['certs', 'init', 'a=127.0.0.1'], { cwd: store.#directory });
      expect(created).toMatchObject({ code: 0 });
    }
    await store.#launch();
    return store;
  }

  /** Paths of the certificates and keys, which exist only with `https`. */
  get files(): Readonly<Record<'ca' | 'cert' | 'key' | 'serverCert' | 'serverKey', string>> {
    const path = (name: string): string => join(this.#directory, 'certs/a', name);
    return {
      ca: path('ca.crt'),
      cert: path('client.crt'),
      key: path('client.key'),
      serverCert: path('server.crt'),
      serverKey: path('server.key'),
    };
  }

  /** The environment that passes the URL and the client's certificate to the Python and Java clients. */
  get env(): Readonly<Record<string, string>> {
    const { ca, cert, key } = this.files;
    return { STORE_URL: this.url, ...(this.#hasTls ? { CA: ca, CERT: cert, KEY: key } : {}) };
  }

  /** The flags that pass the client's certificate to etcdctl and to grpcurl. */
  get tlsFlags(): readonly string[] {
    const { ca, cert, key } = this.files;
    return this.#hasTls ? ['--cacert', ca, '--cert', cert, '--key', key] : [];
  }

  /** All that the store has logged, also before a restart. */
  get log(): string {
    return this.#children.map((child) => child.output).join('');
  }

  /** Returns the standard output of stock etcdctl, which must succeed. */
  async etcdctl(...args: readonly string[]): Promise<string> {
    const flags = ['--endpoints', this.url, ...this.tlsFlags];
    const { code, stdout, stderr } = await run(peer('etcdctl') ?? 'etcdctl', [...flags, ...args]);
    expect(code, stderr).toBe(0);
    return stdout;
  }

  async restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await this.#children.at(-1)?.end(signal);
    await this.#launch();
  }

  async stop(): Promise<void> {
    await this.#children.at(-1)?.end('SIGKILL');
  }

  get #hasTls(): boolean {
    return this.url.startsWith('https:');
  }

  async #launch(): Promise<void> {
    this.#children.push(
      this.#kind === 'etcd'
        ? new Child(peer('etcd') ?? 'etcd', this.#flags)
        : spawnConfetd(['--no-render', ...this.#flags], { cwd: this.#directory }),
    );
    await eventually(() => this.etcdctl('endpoint', 'health'), { timeoutMs: 60_000, what: () => this.log });
  }
}
