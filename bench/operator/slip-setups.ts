import { haproxy, nginx } from '../reloads/services.ts';
import { answers } from './checks.ts';
import type { Setup } from './host.ts';
import type { Resource } from './tools.ts';

export const NGINX_SERVICE =
  'service = { name = "nginx", config = "$DIR/nginx.conf", options = "-p $DIR", unit = "" }';

/** nginx's main file, with these lines after a default site that has no pages. */
export const nginxMainFile = (lines: string): string => `pid nginx.pid;
error_log error.log;
events {}
http {
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    proxy_request_buffering off;
    server { listen $LISTEN default_server; return 404; }
    ${lines}
}
`;

/** The README's example, with a name, an upload limit and a page that only the office may see. */
export const NGINX_SITE: Setup = {
  service: nginx,
  files: { 'shop.conf': '', 'nginx.conf': nginxMainFile('include shop.conf;') },
  keys: {
    '/shop/servers/a': '127.0.1.1:$PORT',
    '/shop/servers/b': '127.0.1.2:$PORT',
    '/shop/host': 'shop.example.com',
    '/shop/max_body': '10m',
    '/shop/office': '127.0.9.0/25',
  },
  resources: [
    {
      name: 'site',
      dest: '$DIR/shop.conf',
      template: {
        confetd: `upstream shop {
    {{#each (validGets "/shop/servers/*" "ip:port")}}
    server {{value}};
    {{else}}
    server 127.0.0.1:9 down;
    {{/each}}
}
server {
    listen $LISTEN;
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
    listen $LISTEN;
    server_name {{getv "/shop/host"}};
    client_max_body_size {{getv "/shop/max_body" "1m"}};
    location / { proxy_pass http://shop; }
    location /admin { allow {{getv "/shop/office"}}; deny all; proxy_pass http://shop; }
}
`,
      },
      settings: {
        confetd: NGINX_SERVICE,
        // nginx can't check an included file alone, so a copy of the main file includes the new one.
        confd: `keys = ["/shop"]
check_cmd = "sed 's|shop.conf|{{.src}}|' nginx.conf > check.$$ && ${nginx.check.replace('FILE', () => 'check.$$')}"
reload_cmd = "${nginx.reload}"`,
      },
    },
  ],
  checks: [
    answers({ path: '/', answer: 'web', harm: 'pages fail' }),
    answers({ path: '/upload', uploadBytes: 2_000_000, answer: 'web', harm: 'uploads fail' }),
    answers({ path: '/admin', answer: 403, harm: 'a private page is public' }),
    answers({ path: '/admin', from: '127.0.9.1', answer: 'web', harm: 'the office is locked out' }),
  ],
};

const haproxyText = (timeout: string, servers: (pattern: string) => string): string => `defaults
    mode http
    balance roundrobin
    timeout connect 5s
    timeout client 30s
    timeout server ${timeout}

frontend shop
    bind $LISTEN
    use_backend api if { path_beg /api }
    default_backend web

backend web
    ${servers('/web/*')}

backend api
    ${servers('/api/*')}
`;

/** HAProxy's main file, for which confd watches these keys. */
export const haproxyResource = (name: string, keys: readonly string[]): Resource => ({
  name,
  dest: `$DIR/${haproxy.file}`,
  template: {
    confetd: haproxyText(
      '{{validGetv "/lb/timeout" "duration"}}',
      (pattern) => `{{#each (validGets "${pattern}" "ip:port")}}
    server {{base key}} {{value}} check
    {{/each}}`,
    ),
    confd: haproxyText(
      '{{getv "/lb/timeout"}}',
      (pattern) => `{{range gets "${pattern}"}}
    server {{base .Key}} {{.Value}} check
    {{end}}`,
    ),
  },
  settings: {
    confetd: 'service = "haproxy"',
    confd: `keys = ${JSON.stringify(keys)}
check_cmd = "${haproxy.check.replace('FILE', '{{.src}}')}"
reload_cmd = "${haproxy.reload}"`,
  },
});

/** The example of the guide to HAProxy, with a second HAProxy backend and a timeout. */
export const HAPROXY_SITE: Setup = {
  service: haproxy,
  files: { [haproxy.file]: haproxyText('30s', () => '') },
  keys: {
    '/web/a': '127.0.1.1:$PORT',
    '/web/b': '127.0.1.2:$PORT',
    '/api/a': '127.0.2.1:$PORT',
    '/lb/timeout': '30s',
  },
  resources: [haproxyResource('site', ['/web', '/api', '/lb'])],
  checks: [
    answers({ path: '/slow', answer: 'web', harm: 'pages fail' }),
    answers({ path: '/api', answer: 'api', harm: 'the API fails' }),
  ],
};
