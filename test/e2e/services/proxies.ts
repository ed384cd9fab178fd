import { mkdirSync } from 'node:fs';
import { Child } from '../../support/child.ts';
import { peer } from '../../support/peers.ts';

/** How to run nginx or HAProxy from a directory of its own, and how to describe that instance to confetd. */
export interface ProxyKind {
  readonly name: 'nginx' | 'haproxy';
  /** The name of the main file. */
  readonly file: string;
  /** A main file with these sites. */
  config(sites: string): string;
  /** A site that responds with `text` over TLS. Its key is in `${certificate}.key`, where HAProxy looks for it. */
  tlsSite(port: number | string, certificate: string, text?: string): string;
  /** The complete value of `service`. */
  readonly service: (directory: string) => string;
  /** Starts the master process in the foreground. */
  start(directory: string): Child;
}

/** Its PID file is in a subdirectory, so that a check without the right `-p` fails, also for root. */
export const NGINX: ProxyKind = {
  name: 'nginx',
  file: 'nginx.conf',
  config: (sites) => `worker_processes 1;
pid run/nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
${sites}
}
`,
  tlsSite: (port, certificate, text = 'hello') => `  server {
    listen 127.0.0.1:${port} ssl;
    ssl_certificate ${certificate};
    ssl_certificate_key ${certificate}.key;
    return 200 "${text}";
  }
`,
  service: (directory) =>
    `{ name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/run/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }`,
  start(directory) {
    mkdirSync(`${directory}/run`, { recursive: true });
    return new Child(peer('nginx') ?? 'nginx', [
      '-p',
      directory,
      '-c',
      `${directory}/nginx.conf`,
      '-g',
      'daemon off;',
    ]);
  },
};

export const HAPROXY: ProxyKind = {
  name: 'haproxy',
  file: 'haproxy.cfg',
  config: (sites) => `defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
${sites}
`,
  tlsSite: (port, certificate, text = 'hello') => `frontend tls${port}
    bind 127.0.0.1:${port} ssl crt ${certificate}
    http-request return status 200 content-type text/plain string "${text}"
`,
  service: (directory) =>
    `{ name = "haproxy", config = "${directory}/haproxy.cfg", pid_file = "${directory}/haproxy.pid", unit = "" }`,
  start: (directory) =>
    new Child(peer('haproxy') ?? 'haproxy', [
      ...['-W', '-S', `unix@${directory}/master.sock`],
      ...['-p', `${directory}/haproxy.pid`, '-f', `${directory}/haproxy.cfg`],
    ]),
};

/** A resource and its template, as files for `writeFiles`. The destination is `name` in `directory`. */
export function resourceFiles(
  directory: string,
  name: string,
  template: string,
  keys: readonly string[],
  settings: string,
): Record<string, string> {
  return {
    [`templates/${name}.tmpl`]: template,
    [`conf.d/${name}.toml`]: `[template]
src = "${name}.tmpl"
dest = "${directory}/${name}"
keys = ${JSON.stringify(keys)}
${settings}
`,
  };
}

/** Two resources, for the certificate `name` and its key, which are the values of `prefix`/crt and `prefix`/key. */
export function keyPairFiles(
  directory: string,
  name: string,
  prefix: string,
  service: string,
): Record<string, string> {
  const resource = (file: string, key: string, mode: string) =>
    resourceFiles(directory, file, `{{getv "${key}"}}\n`, [key], `mode = "${mode}"\nservice = ${service}`);
  return { ...resource(name, `${prefix}/crt`, '0644'), ...resource(`${name}.key`, `${prefix}/key`, '0600') };
}
