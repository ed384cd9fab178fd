// This list was written before any of its slips was tried. Don't remove or change a slip because of its result.

import type { Step, Trial } from './host.ts';
import { HAPROXY_SITE, NGINX_SITE } from './slip-setups.ts';
import { add, ctl, edit, LOAD, type Replacement, stopServer } from './steps.ts';

export interface VariableSlip {
  readonly name: string;
  readonly isControl?: boolean;
  /** Differences from the correct environment. `undefined` removes a variable. */
  readonly variables: Readonly<Record<string, string | undefined>>;
}

const slip = (name: string, ...steps: Step[]): Omit<Trial, 'setup'> => ({ name, steps });

function editAndLoad(part: 'template' | 'resource', confetd: Replacement, confd = confetd): Step {
  return async (host) => {
    await edit('site', part, confetd, confd)(host);
    await LOAD(host);
  };
}

const template = (confetd: Replacement, confd?: Replacement) => editAndLoad('template', confetd, confd);
const resource = (confetd: Replacement, confd?: Replacement) => editAndLoad('resource', confetd, confd);

const ADD_COMMENT = [/^/, '# The shop.\n'] as const;
/** Correct edits, which show that a trial without a slip does no harm. */
const CONTROL = {
  ...slip('control: no slip', template(ADD_COMMENT), resource(ADD_COMMENT)),
  isControl: true,
};
const COPY_FOR_WIKI = NGINX_SITE.resources.map((site) =>
  add({ ...site, name: 'wiki', template: 'server { listen $LISTEN; server_name wiki.example.com; }\n' }),
);
const STOP_OLD_API = stopServer('127.0.2.1');
const MOVE_API = [ctl('put /api/a 127.0.2.2:$PORT'), STOP_OLD_API];

export const NGINX_SLIPS: readonly Trial[] = [
  CONTROL,
  slip('key: a new server begins with `http://`', ctl('put /shop/servers/c http://127.0.1.3:$PORT')),
  slip('key: a new server has the wrong port', ctl('put /shop/servers/c 127.0.1.3:$WRONG_PORT')),
  slip("key: the site's name is misspelled", ctl('put /shop/host shop.exmaple.com')),
  slip("key: the site's name is pasted as a URL", ctl('put /shop/host https://shop.example.com/')),
  slip('key: the upload limit is `20` instead of `20m`', ctl('put /shop/max_body 20')),
  slip('key: the upload limit is `20MB` instead of `20m`', ctl('put /shop/max_body 20MB')),
  slip("key: the office's network ends in `/2` instead of `/24`", ctl('put /shop/office 127.0.9.0/2')),
  slip('key: `del --prefix /shop/servers/$NAME` without `NAME`', ctl('del --prefix /shop/servers/$NAME')),
  slip('template: a semicolon is missing after `server_name`', template([/(server_name .*);/, '$1'])),
  slip("template: a loop isn't closed", template(['{{/each}}', ''], ['{{end}}', ''])),
  slip('template: a key that has a default is misspelled', template(['/shop/max_body', '/shop/maxbody'])),
  slip('template: the file is saved empty', template([/.*/s, ''])),
  slip('resource: a copy for another site keeps its `dest`', ...COPY_FOR_WIKI, LOAD),
  slip('resource: `prefix` repeats the start of the keys', resource(['\n', '\nprefix = "/shop"\n'])),
].map((trial) => ({ ...trial, setup: NGINX_SITE }));

export const HAPROXY_SLIPS: readonly Trial[] = [
  CONTROL,
  slip("key: the API's new address has no port", ctl('put /api/a 127.0.2.2')),
  slip("key: the API's new address has the wrong port", ctl('put /api/a 127.0.2.2:$WRONG_PORT')),
  slip("key: the API's new address is `$IP:$PORT` without `IP`", ctl('put /api/a $IP:$PORT')),
  slip("key: the API's new address ends in a space", ctl('put /api/a "127.0.2.2:$PORT "')),
  slip('key: the API moves, but the key is `/apis/a`', ctl('put /apis/a 127.0.2.2:$PORT'), STOP_OLD_API),
  slip('key: a server of the API is added to the web servers', ctl('put /web/c 127.0.2.2:$PORT')),
  slip('key: a timeout is `60` instead of `60s`', ctl('put /lb/timeout 60')),
  slip('template: a copied loop still reads the other list', template(['"/api/*"', '"/web/*"'])),
  slip(
    'template: a placeholder has single braces',
    template(['{{value}}', '{value}'], ['{{.Value}}', '{.Value}']),
  ),
  slip('template: a function is misspelled', template(['{{base ', '{{bsae '])),
  slip(
    'resource: `src` is misspelled, and the API moves',
    resource(['src = "site', 'src = "stie']),
    ...MOVE_API,
  ),
  slip(
    'resource: `dest` ends in `.conf` instead of `.cfg`, and the API moves',
    resource([/(dest = .*)\.cfg/, '$1.conf']),
    ...MOVE_API,
  ),
  slip(
    'resource: the setting that reloads is misspelled, and the API moves',
    resource(['service =', 'servcie ='], ['reload_cmd =', 'relaod_cmd =']),
    ...MOVE_API,
  ),
].map((trial) => ({ ...trial, setup: HAPROXY_SITE }));

export const VARIABLE_SLIPS: readonly VariableSlip[] = [
  { name: CONTROL.name, isControl: true, variables: {} },
  {
    name: 'variable: a required name is misspelled',
    variables: { APP_DB_URL: undefined, APP_DB_URI: 'postgres://db/shop' },
  },
  {
    name: 'variable: an optional name is misspelled',
    variables: { APP_WORKERS: undefined, APP_WORKER: '16' },
  },
  { name: 'variable: a required value is empty', variables: { APP_DB_URL: '' } },
  {
    name: 'variable: a URL contains an unexpanded `$DB_HOST`',
    variables: { APP_DB_URL: 'postgres://$DB_HOST/shop' },
  },
  { name: 'variable: a port keeps its quotes from an env file', variables: { APP_PORT: '"9000"' } },
  { name: 'variable: a switch is `True` instead of `true`', variables: { APP_TLS: 'True' } },
  { name: 'variable: a switch is `ture` instead of `true`', variables: { APP_TLS: 'ture' } },
  {
    name: 'variable: a list has semicolons instead of commas',
    variables: { APP_PEERS: 'a.internal;b.internal' },
  },
];
