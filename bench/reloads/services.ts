import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { peer } from '../../test/support/peers.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { programVersion } from '../servers.ts';
import { ProcessGroup } from './process-group.ts';

/** How a template language writes the parts of a file that depend on keys. */
export interface Syntax {
  /** Repeats a line for every server. In it, NAME and ADDRESS stand for the server's name and address. */
  readonly servers: (line: string) => string;
  /** The value of the key `more`: further lines of the file. */
  readonly more: string;
}

export interface ServiceKind {
  readonly name: string;
  readonly file: string;
  readonly program: string;
  /** Run in the directory of the file. The main process stays in the foreground. */
  readonly args: readonly string[];
  /** Checks FILE. */
  readonly check: string;
  /** The command that `systemctl reload` runs with Debian's unit. */
  readonly reload: string;
  /** Reloads the service without a check. */
  readonly uncheckedReload: string;
  text(port: number, syntax: Syntax): string;
  /** Lines for `more` that the service can't run with. */
  badChanges(takenPort: number): Readonly<Record<string, string>>;
}

export const haproxy: ServiceKind = {
  name: 'HAProxy',
  file: 'haproxy.cfg',
  program: peer('haproxy') ?? 'haproxy',
  args: ['-W', '-S', 'unix@master.sock', '-p', 'haproxy.pid', '-f', 'haproxy.cfg'],
  check: 'haproxy -c -f FILE',
  reload: 'haproxy -c -q -f haproxy.cfg && kill -USR2 $(cat haproxy.pid)',
  // Returns when the reload has ended. With a signal, HAProxy 3.2 can miss the last of several quick reloads.
  uncheckedReload: 'echo reload | socat -t 60 - UNIX-CONNECT:master.sock',
  text: (port, { servers, more }) => `global
    maxconn 2000
defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
frontend f
    bind 127.0.0.1:${port}
    default_backend web
backend web
${servers('    server NAME ADDRESS')}
${more}
`,
  badChanges: (takenPort) => ({
    'a syntax error': '    nonsense',
    'a missing file': '    errorfile 503 missing.http',
    'a taken port': `frontend g\n    bind 127.0.0.1:${takenPort}`,
  }),
};

export const nginx: ServiceKind = {
  name: 'nginx',
  file: 'nginx.conf',
  program: peer('nginx') ?? 'nginx',
  args: ['-p', '.', '-c', 'nginx.conf', '-g', 'daemon off;'],
  check: 'nginx -p . -t -c FILE',
  reload: 'nginx -p . -c nginx.conf -s reload',
  uncheckedReload: 'kill -HUP $(cat nginx.pid)',
  text: (port, { servers, more }) => `worker_processes 1;
pid nginx.pid;
error_log error.log;
events { worker_connections 2000; }
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream web {
${servers('    server ADDRESS;')}
  }
  server {
    listen 127.0.0.1:${port};
    location / { proxy_pass http://web; proxy_read_timeout 15m; }
  }
${more}
}
`,
  badChanges: (takenPort) => ({
    'a syntax error': 'nonsense;',
    'a missing file': 'include missing.conf;',
    'a taken port': `server { listen 127.0.0.1:${takenPort}; }`,
  }),
};

export const SERVICES = [haproxy, nginx] as const;

export function nameAndVersion({ name, program }: ServiceKind): string {
  return `${name} ${programVersion(program, '-v')}`;
}

/** A running service in a directory of its own. */
export class Service {
  readonly kind: ServiceKind;
  readonly directory: string;
  readonly port: number;
  #process: ProcessGroup;

  private constructor(kind: ServiceKind, directory: string, port: number) {
    this.kind = kind;
    this.directory = directory;
    this.port = port;
    this.#process = this.#run();
  }

  /** Starts the service with a file that contains these servers, by name. */
  static async start(kind: ServiceKind, servers: Readonly<Record<string, string>>): Promise<Service> {
    const port = await claimPort();
    const syntax: Syntax = {
      servers: (line) =>
        Object.entries(servers)
          .map(([name, address]) => line.replace('NAME', name).replace('ADDRESS', address))
          .join('\n'),
      more: '',
    };
    return Service.startWithFiles(kind, port, new Map([[kind.file, kind.text(port, syntax)]]));
  }

  /** Starts the service with these files, by relative path. They make it listen on `port`. */
  static async startWithFiles(
    kind: ServiceKind,
    port: number,
    files: ReadonlyMap<string, string>,
  ): Promise<Service> {
    const directory = await makeDirectory(kind.program.replace(/.*\//, ''));
    for (const [name, text] of files) {
      await mkdir(dirname(join(directory, name)), { recursive: true });
      await writeFile(join(directory, name), text);
    }
    return new Service(kind, directory, port);
  }

  get path(): string {
    return join(this.directory, this.kind.file);
  }

  get process(): ProcessGroup {
    return this.#process;
  }

  /** Restarts the service with the file on disk, as a reboot would. `whileStopped` runs in between. */
  async restart(whileStopped?: () => Promise<void>): Promise<void> {
    await this.#process.stop();
    await whileStopped?.();
    this.#process = this.#run();
  }

  async remove(): Promise<void> {
    await this.#process.stop();
    await removeDirectory(this.directory);
  }

  #run(): ProcessGroup {
    return new ProcessGroup(this.kind.program, this.kind.args, this.directory);
  }
}
