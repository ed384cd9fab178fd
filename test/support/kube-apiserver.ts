import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Store } from '../compat/clients/store.ts';
import { Child } from './child.ts';
import { claimPort, eventually, scratch, writeFiles } from './daemon.ts';

const TOKEN = 'test-token';

/** A ConfigMap or a Secret. */
export interface KubeObject {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly data?: Readonly<Record<string, string>>;
}

export interface KubeList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly KubeObject[];
}

/** A kube-apiserver process, and a client for it that may do everything. */
export class KubeApiserver {
  readonly #port: number;
  readonly #ca: Buffer;
  readonly #spawn: () => Child;
  #child: Child;

  private constructor(port: number, ca: Buffer, spawn: () => Child) {
    this.#port = port;
    this.#ca = ca;
    this.#spawn = spawn;
    this.#child = spawn();
  }

  static async start(program: string, store: Store, ...flags: readonly string[]): Promise<KubeApiserver> {
    const [port, directory] = [await claimPort(), scratch()];
    writeFiles(directory, { 'tokens.csv': `${TOKEN},admin,1,system:masters\n` });
    const { ca, cert, key, serverCert, serverKey } = store.files;
    const args = [
      ...['--etcd-servers', store.url, '--etcd-cafile', ca, '--etcd-certfile', cert, '--etcd-keyfile', key],
      ...['--bind-address', '127.0.0.1', '--secure-port', String(port)],
      // The machine may have no address but loopback, which is not allowed as the endpoint of a service.
      ...['--advertise-address', '127.0.0.1', '--endpoint-reconciler-type', 'none'],
      ...['--tls-cert-file', serverCert, '--tls-private-key-file', serverKey],
      ...['--token-auth-file', join(directory, 'tokens.csv')],
      ...['--service-account-key-file', serverCert, '--service-account-signing-key-file', serverKey],
      ...['--service-account-issuer', 'https://kubernetes.default.svc'],
      ...flags,
    ];
    const server = new KubeApiserver(port, readFileSync(ca), () => new Child(program, args));
    await server.waitUntilReady();
    return server;
  }

  /** A configuration for kubectl, with the same rights as this client. */
  get kubeconfig(): string {
    const server = `https://127.0.0.1:${this.#port}`;
    return JSON.stringify({
      clusters: [
        { name: 'test', cluster: { server, 'certificate-authority-data': this.#ca.toString('base64') } },
      ],
      users: [{ name: 'admin', user: { token: TOKEN } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    });
  }

  /** Kills the process, and starts it again on the same port after `during`. */
  async outage(during: () => Promise<void>): Promise<void> {
    await this.stop();
    await during();
    this.#child = this.#spawn();
    await this.waitUntilReady();
  }

  /** Readiness includes a read from the store. */
  async waitUntilReady(): Promise<void> {
    await eventually(
      async () => {
        if (this.#child.running) expect(await text(await this.#send('GET', '/readyz'))).toBe('ok');
      },
      { timeoutMs: 100_000, what: () => this.#child.output },
    );
    expect(this.#child.running, this.#child.output).toBe(true);
  }

  async call<T = KubeObject>(
    method: string,
    path: string,
    body?: object,
  ): Promise<{ status: number; body: T }> {
    const response = await this.#send(method, path, body);
    return { status: response.statusCode ?? 0, body: JSON.parse(await text(response)) };
  }

  /** Returns a growing list of events such as `ADDED name`. It never reconnects. */
  async watch(path: string, resourceVersion: string): Promise<readonly string[]> {
    const events: string[] = [];
    const input = await this.#send('GET', `${path}?watch=true&resourceVersion=${resourceVersion}`);
    createInterface({ input })
      .on('line', (line) => {
        const { type, object }: { type: string; object: KubeObject } = JSON.parse(line);
        events.push(type === 'ERROR' ? line : `${type} ${object.metadata.name}`);
      })
      .on('error', (error) => events.push(String(error)));
    return events;
  }

  async stop(): Promise<void> {
    await this.#child.end('SIGKILL');
  }

  #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port: this.#port, ca: this.#ca, method, path, headers }, resolve)
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}
