import { haproxy, nginx, type ServiceKind } from '../services.js';
import type { Expectation } from './clients.js';
import type { Tool } from './list.js';

/** A correct setup of a service, in which the slips are made. */
export interface Site {
  readonly kind: ServiceKind;
  /** The rendered file. */
  readonly file: string;
  /** The files with which the service starts, before anything is rendered. */
  initialFiles(port: number): Readonly<Record<string, string>>;
  keys(serverPort: number): Readonly<Record<string, string>>;
  templates(port: number): Readonly<Record<Tool, string>>;
  /** The resource's settings besides `src` and `dest`. */
  settings(directory: string): Readonly<Record<Tool, string>>;
  /** The most severe harm comes first. */
  readonly expectations: readonly Expectation[];
}

/** The README's example, with a name, an upload limit and a page that only the office may see. */
export const NGINX_SITE: Site = {
  kind: nginx,
  file: 'shop.conf',
  initialFiles: (port) => ({
    'shop.conf': '',
    'nginx.conf': `pid nginx.pid;
error_log error.log;
events {}
http {
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    proxy_request_buffering off;
    server { listen 127.0.0.1:${port} default_server; return 404; }
    include shop.conf;
}
`,
  }),
  keys: (serverPort) => ({
    '/shop/servers/a': `127.0.1.1:${serverPort}`,
    '/shop/servers/b': `127.0.1.2:${serverPort}`,
    '/shop/host': 'shop.example.com',
    '/shop/max_body': '10m',
    '/shop/office': '127.0.9.0/25',
  }),
  templates: (port) => ({
    confetd: `upstream shop {
    {{#each (validGets "/shop/servers/*" "ip:port")}}
    server {{value}};
    {{else}}
    server 127.0.0.1:9 down;
    {{/each}}
}
server {
    listen 127.0.0.1:${port};
    server_name {{validGetv "/shop/host" "host"}};
    client_max_body_size {{validGetv "/shop/max_body" "size" "1m"}};
    location / { proxy_pass http://shop; }
    location /admin { allow {{validGetv "/shop/office" "cidr"}}; deny all; proxy_pass http://shop; }
}
`,
    confd: `upstream shop {
    {{range getvs "/shop/servers/*"}}
    server {{.}};
    {{end}}
}
server {
    listen 127.0.0.1:${port};
    server_name {{getv "/shop/host"}};
    client_max_body_size {{getv "/shop/max_body" "1m"}};
    location / { proxy_pass http://shop; }
    location /admin { allow {{getv "/shop/office"}}; deny all; proxy_pass http://shop; }
}
`,
  }),
  settings: (directory) => ({
    confetd: `service = { name = "nginx", config = "${directory}/nginx.conf", options = "-p ${directory}", unit = "" }`,
    // nginx can't check an included file alone, so a copy of the main file includes the new one.
    confd: `keys = ["/shop"]
check_cmd = "sed 's|shop.conf|{{.src}}|' nginx.conf > check.$$ && ${nginx.check.replace('FILE', () => 'check.$$')}"
reload_cmd = "${nginx.reload}"`,
  }),
  expectations: [
    { path: '/', answer: 'web', harm: 'pages fail' },
    { path: '/upload', uploadBytes: 2_000_000, answer: 'web', harm: 'uploads fail' },
    { path: '/admin', answer: 403, harm: 'a private page is public' },
    { path: '/admin', from: '127.0.9.1', answer: 'web', harm: 'the office is locked out' },
  ],
};

const haproxyText = (port: number, timeout: string, servers: (pattern: string) => string): string => `defaults
    mode http
    balance roundrobin
    timeout connect 5s
    timeout client 30s
    timeout server ${timeout}

frontend shop
    bind 127.0.0.1:${port}
    use_backend api if { path_beg /api }
    default_backend web

backend web
    ${servers('/web/*')}

backend api
    ${servers('/api/*')}
`;

/** The example of the guide to HAProxy, with a second HAProxy backend and a timeout. */
export const HAPROXY_SITE: Site = {
  kind: haproxy,
  file: haproxy.file,
  initialFiles: (port) => ({ [haproxy.file]: haproxyText(port, '30s', () => '') }),
  keys: (serverPort) => ({
    '/web/a': `127.0.1.1:${serverPort}`,
    '/web/b': `127.0.1.2:${serverPort}`,
    '/api/a': `127.0.2.1:${serverPort}`,
    '/lb/timeout': '30s',
  }),
  templates: (port) => ({
    confetd: haproxyText(
      port,
      '{{validGetv "/lb/timeout" "duration"}}',
      (pattern) => `{{#each (validGets "${pattern}" "ip:port")}}
    server {{base key}} {{value}} check
    {{/each}}`,
    ),
    confd: haproxyText(
      port,
      '{{getv "/lb/timeout"}}',
      (pattern) => `{{range gets "${pattern}"}}
    server {{base .Key}} {{.Value}} check
    {{end}}`,
    ),
  }),
  settings: () => ({
    confetd: 'service = "haproxy"',
    confd: `keys = ["/web", "/api", "/lb"]
check_cmd = "${haproxy.check.replace('FILE', '{{.src}}')}"
reload_cmd = "${haproxy.reload}"`,
  }),
  expectations: [
    { path: '/slow', answer: 'web', harm: 'pages fail' },
    { path: '/api', answer: 'api', harm: 'the API fails' },
  ],
};
