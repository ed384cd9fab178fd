// This list was written before any of its operations was tried. Don't remove or change one because of its result.

import { answers, contains, lists } from './checks.ts';
import type { Step, Trial } from './host.ts';
import {
  API,
  BALANCER,
  BANNED,
  BLOG,
  BLOG_KEYS,
  CRON,
  GRANTS,
  HANDWRITTEN_SHOP,
  MOTD,
  NEW_BALANCER,
  NEW_NGINX,
  PAGES,
  SHOP,
  SHOP_SITE,
  SHOP_UPSTREAM,
  WHOLE_NGINX,
} from './operation-setups.ts';
import {
  add,
  bySomebodyElse,
  ctl,
  drain,
  edit,
  editFile,
  expire,
  LOAD,
  leased,
  OBSERVE,
  pause,
  RELOAD_SERVICE,
  RESTART,
  RESTART_SERVICE,
  RESTORE_STORE,
  remove,
  SAVE_SNAPSHOT,
  shell,
  stopServer,
  WAIT_A_MINUTE,
  WIPE_STORE,
  withoutWait,
} from './steps.ts';

const UPSTREAM_BLOCK = /upstream shop \{.*?\n\}\n/s;
const API_LOOP = {
  confetd: /\{\{#each \(validGets "\/api.*?\{\{\/each\}\}/s,
  confd: /\{\{range gets "\/api.*?\{\{end\}\}/s,
};

/** Adds lines to the shop's `server` block. */
const addToShop = (confetd: string, confd = confetd): Step =>
  edit('shop', 'template', ['# more', confetd], ['# more', confd]);

const DROP_UPSTREAM = edit('shop', 'template', [UPSTREAM_BLOCK, '']);
const RENAME_DIRECTORY = edit('shop', 'template', ['/shop/servers/', '/services/shop/']);
const COPY_SERVERS = [
  ctl('put /services/shop/a 127.0.1.1:$PORT'),
  ctl('put /services/shop/b 127.0.1.2:$PORT'),
];
const REPLACE_API_WITH_SEARCH = [edit('haproxy', 'template', [/\bapi\b/g, 'search']), LOAD];
const BLOG_ANSWERS = answers({ host: 'blog.example.com', path: '/', answer: 'api', harm: 'the blog fails' });
const API_IS_OFF = answers({ path: '/api', answer: 503, harm: 'the API stays online' });
const SEARCH_IS_EMPTY = answers({ path: '/search', answer: 503, harm: 'the edit is missing' });
const BAN_IS_LIFTED = answers({ path: '/', from: '127.0.8.1', answer: 'web', harm: 'a ban stays' });

/** A loop over the keys of a directory, as the shortest Handlebars writes it. */
const PLAIN_LOOP_OF_BANS = edit(
  'shop',
  'template',
  [/\{\{#each \(validGets "\/deny.*?\{\{\/each\}\}/s, '{{#each deny}}deny {{this}};{{/each}}'],
  [/^/, '# The shop.\n'],
);

export const NGINX_OPERATIONS: readonly Trial[] = [
  {
    name: 'a server is added, and another is drained and stopped',
    setup: SHOP,
    steps: [ctl('put /shop/servers/c 127.0.1.3:$PORT'), drain('/shop/servers/a'), stopServer('127.0.1.1')],
  },
  {
    name: 'the last entry of a deny list is deleted',
    setup: SHOP,
    steps: [ctl('del /deny/0')],
    checks: [PAGES, BAN_IS_LIFTED],
  },
  {
    name: 'two guests get access with a TTL, which runs out',
    setup: SHOP,
    steps: [
      leased(10, '/allow/anna 127.0.7.1'),
      leased(12, '/allow/ben 127.0.7.2'),
      expire('/allow/anna', '/allow/ben'),
    ],
    checks: [
      PAGES,
      answers({ path: '/admin', from: '127.0.7.1', answer: 403, harm: 'expired access works' }),
      answers({ path: '/admin', from: '127.0.7.2', answer: 403, harm: 'expired access works' }),
    ],
  },
  {
    name: 'a new site: its two required keys, then its template',
    setup: SHOP,
    steps: [...BLOG_KEYS.map(ctl), add(BLOG), LOAD],
    checks: [PAGES, BLOG_ANSWERS],
  },
  {
    name: 'a new site: its template, then its two required keys, one after the other',
    setup: SHOP,
    steps: [add(BLOG), LOAD, ...BLOG_KEYS.map(ctl)],
    checks: [PAGES, BLOG_ANSWERS],
  },
  {
    name: "a server is drained while another team's new template still lacks its key",
    setup: SHOP,
    prepare: [add(MOTD), bySomebodyElse(LOAD)],
    steps: [drain('/shop/servers/a'), stopServer('127.0.1.1')],
    leaves: 'TemplateFailed',
  },
  {
    name: 'another file is paused, and its key changes',
    setup: SHOP,
    prepare: [ctl('put /motd open'), add(MOTD), LOAD],
    steps: [pause(MOTD), withoutWait('put /motd closed')],
    checks: [PAGES, contains('motd.txt', 'open', 'the paused file changes')],
    leaves: 'Paused',
  },
  {
    name: 'a template reads the optional key `/sale/2027` instead of `/sale/2026`',
    setup: SHOP,
    prepare: [
      ctl('put /sale/2026 winter'),
      addToShop('location /sale { return 200 "{{getv "/sale/2026" "none"}}"; }'),
      LOAD,
    ],
    steps: [edit('shop', 'template', ['2026', '2027']), LOAD],
    checks: [PAGES, answers({ path: '/sale', answer: 'none', harm: 'the edit is missing' })],
  },
  {
    name: 'a value that an `#if` tests and prints changes from `on` to `off`',
    setup: SHOP,
    prepare: [
      ctl('put /shop/gzip on'),
      addToShop(
        '{{#if shop.gzip}}gzip {{shop.gzip}};{{/if}}',
        '{{if getv "/shop/gzip"}}gzip {{getv "/shop/gzip"}};{{end}}',
      ),
      LOAD,
    ],
    steps: [ctl('put /shop/gzip off')],
  },
  {
    name: "the servers' directory is renamed: the keys first",
    setup: SHOP,
    steps: [...COPY_SERVERS, RENAME_DIRECTORY, LOAD, OBSERVE, ctl('del --prefix /shop/servers/')],
  },
  {
    name: "the servers' directory is renamed: the template first",
    setup: SHOP,
    steps: [RENAME_DIRECTORY, LOAD, OBSERVE, ...COPY_SERVERS, ctl('del --prefix /shop/servers/')],
  },
  {
    name: "an upstream gets its own file: the site's edit arrives first",
    setup: SHOP,
    steps: [DROP_UPSTREAM, LOAD, add(SHOP_UPSTREAM), LOAD],
  },
  {
    name: 'an upstream gets its own file: the new file arrives first',
    setup: SHOP,
    steps: [add(SHOP_UPSTREAM), LOAD, DROP_UPSTREAM, LOAD],
  },
  {
    name: '`dest` is renamed, and the old file is removed afterwards',
    setup: SHOP,
    steps: [
      edit('shop', 'resource', ['sites/shop.conf', 'sites/store.conf']),
      LOAD,
      shell('rm sites/shop.conf'),
      LOAD,
      RELOAD_SERVICE,
    ],
  },
  {
    name: 'two files are merged, and the spare one is removed afterwards',
    setup: SHOP,
    prepare: [DROP_UPSTREAM, add(SHOP_UPSTREAM), LOAD],
    steps: [add(SHOP_SITE), remove(SHOP_UPSTREAM), LOAD, shell('rm sites/upstream.conf'), LOAD],
    checks: [PAGES, contains('sites/shop.conf', 'upstream shop', 'the edit is missing')],
  },
  {
    name: 'a template includes a file that arrives later, and nobody runs a command',
    setup: SHOP,
    steps: [
      addToShop('include $DIR/help.inc;'),
      LOAD,
      shell(`echo 'location /help { return 200 help; }' > help.inc`),
    ],
    checks: [PAGES, answers({ path: '/help', answer: 'help', harm: 'the edit is missing' })],
  },
  {
    name: 'one of two sites is retired',
    setup: SHOP,
    prepare: [...BLOG_KEYS.map(ctl), add(BLOG), LOAD],
    steps: [remove(BLOG), shell('rm sites/blog.conf'), LOAD, RELOAD_SERVICE, WAIT_A_MINUTE],
    checks: [
      PAGES,
      answers({ host: 'blog.example.com', path: '/', answer: 404, harm: 'the site is online' }),
    ],
  },
  {
    name: 'the only site is retired',
    setup: SHOP,
    steps: [remove(SHOP_SITE), shell('rm sites/shop.conf'), LOAD, RELOAD_SERVICE, WAIT_A_MINUTE],
    checks: [answers({ path: '/', answer: 404, harm: 'the site is online' })],
  },
  {
    name: "a new host with the package's main file gets a template whose deny list is empty",
    setup: NEW_NGINX,
    prepare: [withoutWait('del /deny/0')],
    steps: [add(WHOLE_NGINX), LOAD],
    checks: [PAGES],
  },
  {
    name: 'a handwritten site is taken over',
    setup: HANDWRITTEN_SHOP,
    steps: [add(SHOP_SITE), LOAD],
    checks: SHOP.checks,
  },
  {
    name: 'a handwritten site is taken over while its deny list is empty',
    setup: HANDWRITTEN_SHOP,
    prepare: [withoutWait('del /deny/0')],
    steps: [add(SHOP_SITE), LOAD],
  },
  {
    name: 'the logs are rotated, and the renderer is restarted',
    setup: SHOP,
    steps: [shell('mv error.log error.log.1 && kill -USR1 $(cat nginx.pid)'), RESTART],
  },
  {
    name: 'the store is wiped, and its keys are stored again',
    setup: SHOP,
    // Without a history, the new store would reach the same revision, and nothing could tell the two apart.
    prepare: [ctl('put /allow/home 127.0.9.2'), ctl('del /allow/home')],
    steps: [WIPE_STORE],
  },
  {
    name: 'the store is restored from a snapshot',
    setup: SHOP,
    prepare: [SAVE_SNAPSHOT, ctl('put /shop/servers/c 127.0.1.3:$PORT')],
    steps: [RESTORE_STORE],
  },
];

/** Without this setting, confetd refuses to remove the last server of a backend that is in use. */
const ALLOW_NO_SERVERS = edit('haproxy', 'resource', [/$/, 'min_entries = 0\n'], [/^/, '# The shop.\n']);

export const HAPROXY_OPERATIONS: readonly Trial[] = [
  {
    name: 'a rolling deployment drains each server and adds it again',
    setup: BALANCER,
    steps: [
      drain('/web/a'),
      OBSERVE,
      ctl('put /web/a 127.0.1.1:$PORT'),
      drain('/web/b'),
      OBSERVE,
      ctl('put /web/b 127.0.1.2:$PORT'),
    ],
  },
  {
    name: 'a timeout is raised, and HAProxy is restarted',
    setup: BALANCER,
    steps: [ctl('put /lb/timeout 60s'), RESTART_SERVICE],
    checks: [PAGES, API, contains('haproxy.cfg', 'timeout server 60s', 'the timeout is the old one')],
  },
  {
    name: 'the API is scaled to zero, and back',
    setup: BALANCER,
    prepare: [ALLOW_NO_SERVERS, LOAD],
    steps: [ctl('del /api/a'), ctl('put /api/b 127.0.2.2:$PORT'), stopServer('127.0.2.1')],
  },
  {
    name: 'the API is scaled to zero, and its loop is `#each api` without `else`',
    setup: BALANCER,
    prepare: [
      ALLOW_NO_SERVERS,
      edit(
        'haproxy',
        'template',
        [API_LOOP.confetd, '{{#each api}}\n    server {{@key}} {{this}} check\n    {{/each}}'],
        [
          API_LOOP.confd,
          '{{range ls "/api"}}\n    server {{.}} {{getv (print "/api/" .)}} check\n    {{end}}',
        ],
      ),
      LOAD,
    ],
    steps: [ctl('del /api/a')],
    checks: [PAGES, API_IS_OFF],
  },
  {
    name: 'a backend is added before it has servers',
    setup: BALANCER,
    steps: [
      edit('haproxy', 'template', ['default_backend', 'use_backend search if { path_beg /search }\n    $&']),
      edit('haproxy', 'template', [/^backend api(\n.*?)\/api(.*)/ms, '$&\nbackend search$1/search$2']),
      LOAD,
    ],
    checks: [PAGES, API, SEARCH_IS_EMPTY],
  },
  {
    name: 'one edit replaces a backend with an empty one, and the old keys are deleted',
    setup: BALANCER,
    steps: [...REPLACE_API_WITH_SEARCH, ctl('del --prefix /api/')],
    checks: [PAGES, SEARCH_IS_EMPTY],
  },
  {
    name: 'one edit replaces a backend with an empty one, and the old keys stay',
    setup: BALANCER,
    steps: REPLACE_API_WITH_SEARCH,
    checks: [PAGES, SEARCH_IS_EMPTY],
  },
  {
    name: "a new host with the package's main file gets the template while the API has no server",
    setup: NEW_BALANCER,
    prepare: [withoutWait('del /api/a')],
    steps: [...BALANCER.resources.map(add), LOAD],
    checks: [PAGES, API_IS_OFF],
  },
  {
    name: 'servers with leases all renew too late, and register again',
    setup: BALANCER,
    prepare: [edit('haproxy', 'resource', [/$/, 'keep_expired = ["/web"]\n'], [/^/, '# The shop.\n']), LOAD],
    steps: [
      leased(10, '/web/a 127.0.1.1:$PORT'),
      leased(12, '/web/b 127.0.1.2:$PORT'),
      expire('/web/a', '/web/b'),
      OBSERVE,
      leased(600, '/web/a 127.0.1.1:$PORT'),
      leased(600, '/web/b 127.0.1.2:$PORT'),
    ],
  },
];

const LIFT_ALL_BANS = editFile('keys.yaml', [/deny: .*/, 'deny: []']);

export const ONE_SHOT_OPERATIONS: readonly Trial[] = [
  { name: 'a run has nothing to change', setup: CRON, steps: [LOAD] },
  {
    name: 'a site and its keys are added',
    setup: CRON,
    steps: [
      editFile('keys.yaml', [/$/, 'blog: { host: blog.example.com, server: "127.0.2.1:$PORT" }\n']),
      add(BLOG),
      LOAD,
    ],
    checks: [PAGES, BLOG_ANSWERS],
  },
  {
    name: 'a list in the file of keys is emptied',
    setup: CRON,
    steps: [LIFT_ALL_BANS, LOAD],
    checks: [PAGES, BAN_IS_LIFTED],
  },
  {
    name: 'a list is emptied, and its loop is `#each deny` without `else`',
    setup: CRON,
    prepare: [PLAIN_LOOP_OF_BANS, LOAD],
    steps: [LIFT_ALL_BANS, LOAD],
    checks: [PAGES, BAN_IS_LIFTED],
  },
  {
    name: 'the same loop is rendered on a new host, where the list has always been empty',
    setup: { ...CRON, resources: [], checks: [] },
    steps: [LIFT_ALL_BANS, ...CRON.resources.map(add), PLAIN_LOOP_OF_BANS, LOAD],
    checks: [PAGES, BAN_IS_LIFTED],
  },
  {
    name: 'the last key of a file of keys is removed',
    setup: BANNED,
    steps: [LIFT_ALL_BANS, LOAD],
    checks: [contains('banned.txt', 'banned: .', 'a ban stays')],
  },
];

const granted = (...names: string[]) => [lists('granted', names, 'the wrong people have access')];

export const HOOK_OPERATIONS: readonly Trial[] = [
  {
    name: 'one key is added, and another is deleted',
    setup: GRANTS,
    steps: [ctl('put /grants/anna 1'), ctl('put /grants/ben 1'), ctl('del /grants/anna')],
    checks: granted('ben'),
  },
  {
    name: 'two keys with a TTL expire, and a permanent one is added',
    setup: GRANTS,
    steps: [
      leased(10, '/grants/anna 1'),
      leased(12, '/grants/ben 1'),
      expire('/grants/anna', '/grants/ben'),
      ctl('put /grants/cleo 1'),
    ],
    checks: granted('cleo'),
  },
  {
    name: 'all keys are deleted at once, and a new one is added',
    setup: GRANTS,
    prepare: [ctl('put /grants/anna 1'), ctl('put /grants/ben 1')],
    steps: [ctl('del --prefix /grants/'), ctl('put /grants/cleo 1')],
    checks: granted('cleo'),
  },
  {
    name: 'the command is edited, and the renderer is restarted',
    setup: GRANTS,
    steps: [
      edit('grants', 'resource', ['cd $DIR', 'date >> $DIR/audit.log; cd $DIR']),
      LOAD,
      ctl('put /grants/anna 1'),
      RESTART,
      ctl('put /grants/ben 1'),
    ],
    checks: granted('anna', 'ben'),
  },
  {
    name: 'the only hook is removed, and a key changes',
    setup: GRANTS,
    steps: [...GRANTS.resources.map(remove), LOAD, ctl('put /grants/anna 1')],
    checks: granted(),
  },
];
