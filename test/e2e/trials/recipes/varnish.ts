import { askHttp } from '../common.js';
import type { Trials } from '../types.js';

const answer = (path: string, text: string, status = 200) =>
  `sub vcl_recv { if (req.url == "${path}") { return (synth(${status}, "${text}")); } }\n`;
const main = (rules: string) => `vcl 4.1;
backend default none;
include "/etc/varnish/site.vcl";
${rules}
sub vcl_recv { return (synth(404)); }
sub vcl_synth { set resp.body = resp.reason; return (deliver); }
`;

export default (): Trials => ({
  recipe: 'varnish',
  unit: 'varnish.service',
  version: `varnishd -V 2>&1 | sed -En 's/.*varnish-([0-9.]+).*/Varnish \\1/p'`,
  probe: '{ http = "http://127.0.0.1:6081/", timeout = "2s" }',
  files: {
    main: { dest: '/etc/varnish/default.vcl', content: main(answer('/', 'one')) },
    site: { dest: '/etc/varnish/site.vcl', content: answer('/site', 'site') },
  },
  ask: ['', 'new', 'site'].map((path) => askHttp(`localhost:6081/${path}`)).join('\n'),
  serves: 'one 404 site',
  trials: [
    {
      kind: 'add',
      name: 'a rule',
      change: { main: main(answer('/', 'one') + answer('/new', 'new')) },
      serves: 'one new site',
    },
    {
      kind: 'change',
      name: 'an answer',
      change: { main: main(answer('/', 'two') + answer('/new', 'new')) },
      serves: 'two new site',
    },
    { kind: 'remove', name: 'a rule', change: { main: main(answer('/', 'two')) }, serves: 'two 404 site' },
    {
      kind: 'role',
      name: 'an included file',
      change: { site: answer('/site', 'other') },
      serves: 'two 404 other',
    },
    { kind: 'bad', name: 'a syntax error', change: { main: main('bogus;') }, says: /bogus/ },
    { kind: 'bad', name: 'a syntax error in an included file', change: { site: 'bogus;\n' }, says: /bogus/ },
    {
      kind: 'rollback',
      name: 'a `vcl_init` that fails',
      change: { main: main('sub vcl_init { return (fail); }') },
      says: /Failed initialization/,
    },
    {
      kind: 'rollback',
      name: 'an answer that fails the probe',
      change: { main: main(answer('/', 'down', 503)) },
    },
  ],
});
