import { haproxy, nginx } from '../reloads/services.ts';
import { answers, contains } from './checks.ts';
import type { Setup } from './host.ts';
import { HAPROXY_SITE, haproxyResource, NGINX_SERVICE, nginxMainFile } from './slip-setups.ts';
import type { PerTool, Resource } from './tools.ts';

export const PAGES = answers({ path: '/', answer: 'web', harm: 'pages fail' });
export const API = answers({ path: '/api', answer: 'api', harm: 'the API fails' });

/** How a template language writes the parts of a file that depend on keys. */
interface Syntax {
  value(key: string, type: string): string;
  /** Repeats a directive for each key of a directory. `ifEmpty` is the placeholder that confetd's guides use. */
  each(directory: string, type: string, directive: string, ifEmpty?: string): string;
}

const HANDLEBARS: Syntax = {
  value: (key, type) => `{{validGetv "${key}" "${type}"}}`,
  each: (directory, type, directive, ifEmpty) =>
    `{{#each (validGets "${directory}/*" "${type}")}}${directive} {{value}}; ${ifEmpty === undefined ? '' : `{{else}}${ifEmpty}`}{{/each}}`,
};

const GO: Syntax = {
  value: (key) => `{{getv "${key}"}}`,
  each: (directory, _, directive) => `{{range getvs "${directory}/*"}}${directive} {{.}}; {{end}}`,
};

function inBothLanguages(text: (syntax: Syntax) => string): PerTool<string> {
  return { confetd: text(HANDLEBARS), confd: text(GO) };
}

/** A file of nginx. confd checks the whole configuration once the file is in place, and then reloads. */
function nginxFile(name: string, keys: readonly string[], text: (syntax: Syntax) => string): Resource {
  return {
    name,
    dest: `$DIR/sites/${name}.conf`,
    template: inBothLanguages(text),
    settings: {
      confetd: NGINX_SERVICE,
      confd: `keys = ${JSON.stringify(keys)}
reload_cmd = "cd $DIR && ${nginx.check.replace('FILE', nginx.file)} && ${nginx.uncheckedReload}"`,
    },
  };
}

const upstream = (syntax: Syntax): string => `upstream shop {
    ${syntax.each('/shop/servers', 'ip:port', 'server', 'server 127.0.0.1:9 down;')}
}
`;

const shop = (syntax: Syntax): string => `${upstream(syntax)}server {
    listen $LISTEN;
    server_name shop.example.com;
    location / { ${syntax.each('/deny', 'ip', 'deny')} proxy_pass http://shop; }
    location /admin { ${syntax.each('/allow', 'ip', 'allow')} deny all; proxy_pass http://shop; }
    # more
}
`;

const SHOP_KEYS = ['/shop', '/services', '/allow', '/deny', '/sale'];

export const SHOP_SITE = nginxFile('shop', SHOP_KEYS, shop);
export const SHOP_UPSTREAM = nginxFile('upstream', ['/shop'], upstream);
export const WHOLE_NGINX: Resource = {
  ...nginxFile('nginx', SHOP_KEYS, (syntax) => nginxMainFile(shop(syntax))),
  dest: '$DIR/nginx.conf',
};

export const BLOG = nginxFile(
  'blog',
  ['/blog'],
  (syntax) => `server {
    listen $LISTEN;
    server_name ${syntax.value('/blog/host', 'host')};
    location / { proxy_pass http://${syntax.value('/blog/server', 'ip:port')}; }
}
`,
);
export const BLOG_KEYS = ['put /blog/host blog.example.com', 'put /blog/server 127.0.2.1:$PORT'];

/** A file that no service reads. */
export const MOTD: Resource = {
  name: 'motd',
  dest: '$DIR/motd.txt',
  template: '{{getv "/motd"}}\n',
  settings: { confetd: '', confd: 'keys = ["/motd"]' },
};

/** nginx with one site, which has a deny list and a private page. */
export const SHOP: Setup = {
  service: nginx,
  files: { 'nginx.conf': nginxMainFile('include sites/*.conf;'), 'sites/README': '' },
  keys: {
    '/shop/servers/a': '127.0.1.1:$PORT',
    '/shop/servers/b': '127.0.1.2:$PORT',
    '/allow/office': '127.0.9.1',
    '/deny/0': '127.0.8.1',
  },
  resources: [SHOP_SITE],
  checks: [
    PAGES,
    answers({ path: '/', from: '127.0.8.1', answer: 403, harm: 'a ban is lost' }),
    answers({ path: '/admin', answer: 403, harm: 'a private page is public' }),
    answers({ path: '/admin', from: '127.0.9.1', answer: 'web', harm: 'the office is locked out' }),
  ],
};

/** nginx as its package installs it. The store already has the keys. */
export const NEW_NGINX: Setup = { ...SHOP, resources: [], checks: [] };

export const HANDWRITTEN_SHOP: Setup = {
  ...NEW_NGINX,
  files: {
    ...SHOP.files,
    'sites/shop.conf': `upstream shop { server 127.0.1.1:$PORT; server 127.0.1.2:$PORT; }
server { listen $LISTEN; server_name shop.example.com; location / { proxy_pass http://shop; } }
`,
  },
  checks: [PAGES],
};

export const BALANCER: Setup = {
  ...HAPROXY_SITE,
  resources: [haproxyResource('haproxy', ['/web', '/api', '/search', '/lb'])],
};

/** HAProxy as its package installs it, without a proxy. The store already has the keys. */
export const NEW_BALANCER: Setup = {
  ...BALANCER,
  files: {
    [haproxy.file]: 'global\n    stats socket $DIR/admin.sock level admin\ndefaults\n    mode http\n',
  },
  resources: [],
  checks: [],
};

/** The shop, rendered by one-shots. Its resource names the keys that it needs. */
export const CRON: Setup = {
  ...SHOP,
  keys: 'keys.yaml',
  files: {
    ...SHOP.files,
    'keys.yaml': `shop: { servers: { a: "127.0.1.1:$PORT", b: "127.0.1.2:$PORT" } }
allow: { office: "127.0.9.1" }
deny: ["127.0.8.1"]
`,
  },
  resources: [
    {
      ...SHOP_SITE,
      settings: { ...SHOP_SITE.settings, confetd: `${NGINX_SERVICE}\nkeys = ["/shop", "/allow", "/deny"]` },
    },
  ],
};

/** One-shots write a list from a file of keys that has nothing else. */
export const BANNED: Setup = {
  keys: 'keys.yaml',
  files: { 'keys.yaml': 'deny: ["127.0.8.1"]\n' },
  resources: [
    {
      name: 'banned',
      dest: '$DIR/banned.txt',
      template: inBothLanguages((syntax) => `banned: ${syntax.each('/deny', 'ip', 'address')}.\n`),
      settings: { confetd: '', confd: 'keys = ["/deny"]' },
    },
  ],
  checks: [contains('banned.txt', '127.0.8.1', 'a ban is lost')],
};

/** A command keeps one file in `granted` for each key in `/grants`. confd has no hooks, so it renders their names. */
export const GRANTS: Setup = {
  keys: {},
  files: {
    'hook.sh': `mkdir -p granted
file=granted/$(basename "$CONFETD_KEY")
if [ "$ETCD_WATCH_EVENT_TYPE" = PUT ]; then touch "$file"; else rm -f "$file"; fi
`,
    'reload.sh': 'rm -rf granted && mkdir granted && cd granted && xargs -r touch < ../grants.txt\n',
  },
  resources: [
    {
      name: 'grants',
      isHook: true,
      dest: '$DIR/grants.txt',
      template: '{{range ls "/grants"}}{{.}}\n{{end}}',
      settings: {
        confetd: 'keys = ["/grants"]\ncommand = "cd $DIR && sh hook.sh"',
        confd: 'keys = ["/grants"]\nreload_cmd = "cd $DIR && sh reload.sh"',
      },
    },
  ],
  checks: [],
};
