import { expect, test } from 'vitest';
import { KeyUses } from '../../../../src/render/desired/keys/key-uses.ts';
import { GoTemplateEngine } from '../../../../src/templates/engines/gotemplate/engine.ts';
import { compile, createMirror, readOnlyDisk, renderContext } from '../../templates/support.ts';

type Keys = Readonly<Record<string, string>>;

/** A source that begins with `go ` is a Go template. */
async function lookupsOf(source: string, keys: Keys, prefix = '') {
  const template = source.startsWith('go ')
    ? await new GoTemplateEngine(readOnlyDisk({ 't.tmpl': source })).compile('t.tmpl', 'templates')
    : await compile(source, { files: { 'p.hbs': '{{host}}' } });
  const context = renderContext({ keys, prefix, syntax: 'none' });
  template.render(context);
  if (template.names !== undefined) context.keys.onComplete(template.names);
  return context.keys.dependencies;
}

const TENANTS = { '/t/a/host': 'a', '/t/a/maintenence': 'on', '/t/b/host': 'b' };
const DEFAULTS = { '/d/host': 'd', '/d/maintenance': '' };
const TYPO = ['/t/a/maintenence'];
const merged = (body: string) => `{{#each t}}{{#with (merge this @root.d)}}${body}{{/with}}{{/each}}`;
const goMerged = (body: string) =>
  `go {{range lsdir "/t"}}{{with merge (explode (tree (printf "/t/%s" .))) (explode (tree "/d"))}}${body}{{end}}{{end}}`;
const SITE = '{{host}}{{#if maintenance}}{{page}}{{#each headers}}{{this}}{{/each}}{{/if}}';
const GO_SITE = '{{.host}}{{if .maintenance}}{{.page}}{{range .headers}}{{.}}{{end}}{{end}}';
const UNTAKEN = { '/t/b/page': 'p', '/t/b/headers/X-A': '1', '/d/headers/X-B': '2' };
const HOST = '{{getv (printf "/t/%s/host" .)}}';

test.each<[string, Keys, readonly string[]]>([
  [merged(SITE), { ...DEFAULTS, ...UNTAKEN }, TYPO],
  [goMerged(GO_SITE), { ...DEFAULTS, ...UNTAKEN }, TYPO],
  [merged(`{{!maintenence}}${SITE}`), { ...DEFAULTS, '/d/hots': 'x' }, [...TYPO, '/d/hots']],
  [merged('{{> p}}{{tls.cert}}'), { '/d/tls/cert': 'c', '/t/b/tls/certt': 'x' }, [...TYPO, '/t/b/tls/certt']],
  ['{{#with (merge (default (dict) t.a) t.b)}}{{host}}{{/with}}', {}, TYPO],
  [merged('{{toJson this}}'), DEFAULTS, []],
  [merged('{{#each this}}{{@key}}{{/each}}'), DEFAULTS, []],
  [merged('{{host}}{{len (list this)}}'), DEFAULTS, []],
  [merged('{{host}}{{#if (lookup this (print "mainte" "nence"))}}x{{/if}}'), { '/d/host': 'd' }, []],
  [`${merged('{{host}}')}{{toJson t}}`, { '/d/host': 'd' }, []],
  ['{{t.a.host}}{{toJson (merge t.a t.b)}}', {}, []],
  ['{{t.b.host}}{{t.a.host}}{{join (values (default (dict) t.a)) ","}}', {}, []],
  [
    merged('{{host}}{{#if allow}}x{{/if}}'),
    { '/d/host': 'd', '/t/b/allow/0': 'x', '/t/b/allow/1': 'y' },
    TYPO,
  ],
  [goMerged('{{.host}}{{. | toJson}}'), DEFAULTS, []],
  [goMerged('{{.host}}{{.}}'), DEFAULTS, []],
  [goMerged('{{.host}}{{printf "%v" .}}'), DEFAULTS, []],
  [goMerged('{{.host}}{{index . (print "mainte" "nence")}}'), { '/d/host': 'd' }, []],
  ['go {{range $n, $t := explode (tree "/t")}}{{$t.host}}{{end}}', {}, TYPO],
  ['go {{range tree "/t"}}{{.Value}}{{end}}', {}, []],
  ['go {{if tree "/t"}}x{{end}}', {}, []],
  [`go {{range lsdir "/t"}}${HOST}{{end}}`, { '/t/leaf': 'x' }, [...TYPO, '/t/leaf']],
  ['go {{range ls "/t"}}{{getv (printf "/t/%s/host" .) ""}}{{end}}', { '/t/leaf': 'x', '/t/c/x': '1' }, TYPO],
  ['{{#each (lsdir "/t")}}{{getv (printf "/t/%s/host" this)}}{{/each}}', {}, TYPO],
  [
    `go {{range lsdir "/t"}}${HOST}{{if false}}{{gets (printf "/t/%s/servers/*" .)}}{{end}}{{end}}`,
    { '/t/b/servers/1': 'x' },
    TYPO,
  ],
  [`go {{range lsdir "/t"}}${HOST}{{if false}}{{gets (printf "/t/%s/*" .)}}{{end}}{{end}}`, {}, []],
  ['go {{range lsdir "/t"}}{{.}}{{end}}', {}, []],
  ['{{#each (where "maintenance" false t)}}{{host}}{{/each}}', { '/t/b/maintenance': 'on' }, TYPO],
  [
    'go {{range where "maintenance" false (explode (tree "/t"))}}{{.host}}{{end}}',
    { '/t/b/maintenance': 'on' },
    TYPO,
  ],
  ['{{toJson (where "host" "a" t)}}', {}, []],
  ['go {{toJson (where "host" "a" (explode (tree "/t")))}}', {}, []],
  ['{{join (pluck "host" t) ","}}', {}, TYPO],
  ['{{join (pluck "host" (where "maintenance" false t)) ","}}', {}, TYPO],
  ['go {{pluck "host" (explode (tree "/t"))}}', {}, TYPO],
  ['{{toJson (pluck (print "t" "ls") t)}}{{t.b.host}}{{t.a.host}}', { '/t/b/tls/cert': 'c' }, TYPO],
  ['{{#each (typed t)}}{{host}}{{/each}}', {}, TYPO],
  ['go {{range typed (explode (tree "/t"))}}{{.host}}{{end}}', {}, TYPO],
  ['{{toJson (typed t)}}', {}, []],
  ['{{#each (typed t)}}{{toJson this}}{{/each}}', {}, []],
])('%s with %j leaves %j unread', async (source, more, expected) => {
  for (const prefix of ['', '/p']) {
    const pairs = Object.entries({ ...TENANTS, ...more }).map(([key, value]) => [prefix + key, value]);
    const keys: Keys = Object.fromEntries(pairs);
    const uses = new KeyUses(
      await lookupsOf(source, keys, prefix),
      { prefix, item: undefined },
      createMirror(keys),
    );
    expect(Object.keys(keys).filter((key) => !uses.reads(key))).toEqual(expected.map((key) => prefix + key));
  }
});

const TYPE = '"host=name maintenance?=bool tls.cert?=name"';

test.each([
  [`{{len (valid (parseYAML v) ${TYPE})}}`, 'host: a\nmaintenence: true', 'maintenence'],
  [`go {{validGetv "/v" ${TYPE}}}`, '{"host":"a","Maintenance":true}', 'Maintenance'],
  [`go {{validGets "/*" ${TYPE}}}`, '{"host":"a","tls":{"cret":"x"}}', 'cret'],
  [`go {{validGetv "/v" ${TYPE}}}`, '{"host":"a","tsl":{"cert":"x"}}', 'tsl'],
  ['go {{validGetv "/v" "[weight?=number]"}}', '[{"weight":1},{"wieght":2}]', 'wieght'],
  [`go {{validGetv "/v" ${TYPE}}}`, '{"host":"a","owner":"x"}', undefined],
  [`go {{validGetv "/v" ${TYPE}}}`, '{"host":"a","maintenance":true,"maintenence":true}', undefined],
  ['go {{validGetv "/v" "host=name hosts?=[name]"}}', '{"host":"a"}', undefined],
  ['go {{(json (validGetv "/v" "port?=port")).ports}}', '{"ports":[1]}', undefined],
])('%s with %s has the misspelled field %s', async (source, value, found) => {
  expect((await lookupsOf(source, { '/v': value })).misspelledFields[0]?.found).toBe(found);
});
