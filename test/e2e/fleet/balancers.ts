// Real load balancers, and servers whose requests last until the test ends them.

import { once } from 'node:events';
import { createServer, get, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

export class Backend {
  readonly address: string;
  /** The number of requests that have arrived. */
  requests = 0;
  readonly #held: ServerResponse[] = [];
  readonly #server = createServer({ keepAliveTimeout: 0 }, ({ url }, response) => {
    this.requests++;
    if (url === '/hold') this.#held.push(response);
    else response.end('well');
  });

  private constructor(port: number) {
    this.address = `127.0.0.1:${port}`;
  }

  /** It holds the requests for `/hold`, and keeps idle connections open. */
  static async start(): Promise<Backend> {
    const port = await claimPort();
    const backend = new Backend(port);
    const server = backend.#server;
    await once(server.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return backend;
  }

  /** Resolves when a request through a balancer has arrived, which must have no other server. */
  async hold(balancer: Balancer): Promise<{ readonly result: Promise<string> }> {
    const count = this.#held.length;
    const result = balancer.get('/hold').catch(String);
    await eventually(() => this.#held[count] ?? Promise.reject(new Error('the request has not arrived')));
    return { result };
  }

  get held(): number {
    return this.#held.length;
  }

  connections(): Promise<number> {
    return promisify(this.#server.getConnections.bind(this.#server))();
  }

  closeIdleConnections(): void {
    this.#server.closeIdleConnections();
  }

  release(): void {
    for (const response of this.#held.splice(0)) response.end('done');
  }
}

const TEMPLATES = {
  nginx: (directory: string, port: number) => `pid ${directory}/pid;
error_log ${directory}/log;
events {}
http {
  access_log off;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${directory}/${name};`).join(' ')}
  upstream web {
    server 127.0.0.1:1 down;
    {{range gets "/web/*"}}{{$server := json .Value}}server {{$server.address}} {{if $server.off}}down{{end}};{{end}}
    keepalive 4;
  }
  server { listen 127.0.0.1:${port}; location / { proxy_pass http://web; proxy_read_timeout 1h; } }
}
`,
  haproxy: (_directory: string, port: number) => `defaults
  mode http
  http-reuse always
  timeout connect 1h
  timeout client 1h
  timeout server 1h
listen web
  bind 127.0.0.1:${port}
{{range gets "/web/*"}}{{$server := json .Value}}  server {{base .Key}} {{$server.address}} weight {{if $server.off}}0{{else}}1{{end}}
{{end}}`,
};

/** Its servers are the keys `/web/*`, with values such as `{"address": "127.0.0.1:80", "off": true}`. The last one may be drained too. */
export class Balancer {
  readonly directory = scratch();
  readonly name: keyof typeof TEMPLATES;
  readonly port: number;
  readonly #started: (readonly [child: Child, endSignal: NodeJS.Signals])[] = [];

  private constructor(name: keyof typeof TEMPLATES, port: number) {
    this.name = name;
    this.port = port;
    const { directory } = this;
    const service = `{ name = "${name}", config = "${directory}/config", pid_file = "${directory}/pid" }`;
    writeFiles(directory, {
      'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${directory}/config"\nkeys = ["/web"]\nrole = "main"\nmin_entries = 0\nservice = ${service}\n`,
      'templates/web.tmpl': TEMPLATES[name](directory, port),
    });
    // These callbacks run in reverse order, so the daemons that use this directory end first. A daemon that sees its
    // service exit during a reload starts it again, as a process that no test would stop.
    onTestFinished(async () => {
      await Promise.all(this.#started.map(([child, signal]) => child.end(signal)));
    });
  }

  /** Writes a configuration directory for confetd. */
  static async create(name: keyof typeof TEMPLATES): Promise<Balancer> {
    return new Balancer(name, await claimPort());
  }

  /** Call it once the file has been rendered with a server. `wrapper` is a command that runs the program. */
  async start({ hasSocket = true, wrapper = [] as readonly string[] } = {}): Promise<Child> {
    const [config, pid, socket] = ['config', 'pid', 'socket'].map((name) => join(this.directory, name));
    const args =
      this.name === 'nginx'
        ? ['-c', `${config}`, '-g', 'daemon off;']
        : ['-W', ...(hasSocket ? ['-S', `${socket}`] : []), '-f', `${config}`, '-p', `${pid}`];
    const program = (this.name === 'haproxy' && process.env.TEST_HAPROXY) || peer(this.name);
    const [first = '', ...rest] = [...wrapper, program ?? this.name, ...args];
    const child = new Child(first, rest);
    // `unshare` ignores SIGTERM, and HAProxy may lose it during a reload. Each takes its children with it when it is killed.
    this.#started.push([child, wrapper.length > 0 || this.name === 'haproxy' ? 'SIGKILL' : 'SIGTERM']);
    await eventually(() => this.get('/'), { what: () => child.output });
    return child;
  }

  async get(path: string): Promise<string> {
    const [response] = await once(
      get({ host: '127.0.0.1', port: this.port, path, agent: false }),
      'response',
    );
    return Buffer.concat(await response.toArray()).toString();
  }
}
