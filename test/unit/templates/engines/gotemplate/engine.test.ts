import { describe, expect, test } from 'vitest';
import { LookupCache } from '../../../../../src/templates/lookups.ts';
import { plain } from '../../../../../src/templates/phrase.ts';
import { UNKNOWN_TEMPLATE } from '../../../../support/messages.ts';
import { renderContext } from '../../support.ts';
import { compile, render, renderError } from './support.ts';

// The comparison with Go's own text/template is in test/compat/confd/gotemplate.test.ts.

test('a missing file that is included conditionally is watched, and fails only the render that needs it', async () => {
  const source = '{{if exists "/on"}}{{include "opt.tmpl"}}{{end}}ok';
  expect((await compile(source)).files).toContain('templates/opt.tmpl');
  expect(await render(source)).toBe('ok');
  expect(await renderError(source, { keys: { '/on': '' } })).toContain(`${UNKNOWN_TEMPLATE} "opt.tmpl"`);
  expect(await renderError(source, { files: { 'opt.tmpl': '{{end}}' } })).toContain('unexpected {{end}}');
});

describe('a missing key', () => {
  test('names key, file, line, column and call', async () => {
    expect(await renderError('# é\nx = {{getv "/app/é"}}')).toBe(
      'template: t.tmpl:2:6: executing "t.tmpl" at <getv "/app/é">: error calling getv: key does not exist: /app/é',
    );
  });
  test('in a template that the file defines', async () => {
    expect(await renderError('{{define "row"}}\n\t{{(get .).Value}}{{end}}{{template "row" "/x"}}')).toBe(
      'template: t.tmpl:2:4: executing "row" at <get .>: error calling get: key does not exist: /x',
    );
  });
  test('the column counts bytes, from 0, as in Go', async () => {
    expect(await renderError('☃é{{getv "/x"}}')).toContain('template: t.tmpl:1:7: ');
  });
});

test("a syntax error has confd's wording, with the path", async () => {
  expect(await renderError('a\n{{range}}')).toBe(
    'Unable to process template templates/t.tmpl, template: t.tmpl:2: missing value for range',
  );
});

describe('features that are newer than the Go version of the corpus', () => {
  test('else with', async () => {
    const template = '{{with .a}}a{{else with "b"}}{{.}}{{else}}c{{end}}';
    expect(await render(template)).toBe('b');
    expect(await render(template.replace('"b"', '""'))).toBe('c');
  });
  test('range with = assigns the variables of the outer scope', async () => {
    const template =
      '{{$i := "-"}}{{$e := "-"}}{{$other := 0}}{{range $i, $e = split "a,b" ","}}{{$i}}{{$e}} {{end}}{{$i}}{{$e}}{{$other}}';
    expect(await render(template)).toBe('0a 1b 1b0');
  });
});

describe('include', () => {
  const files = {
    'partials/server.tmpl': 'server {{.}};',
    'outer.tmpl': '[{{include "partials/server.tmpl" .}}]',
    'bad.tmpl': 'x\n{{getv "/none"}}',
    'a.tmpl': '{{include "b.tmpl"}}',
    'b.tmpl': '{{include "a.tmpl"}}',
    'self.tmpl': '{{include "self.tmpl"}}',
    'defines.tmpl': '{{define "part"}}its own{{end}}{{executeTemplate "part"}}',
  };
  test('returns the output of another file, rendered with the given data', async () => {
    expect(
      await render('{{include "partials/server.tmpl" "a:1"}}|{{"b" | include "outer.tmpl" | toUpper}}', {
        files,
      }),
    ).toBe('server a:1;|[SERVER B;]');
  });
  test("without data the dot has no value, and variables aren't inherited", async () => {
    expect(await render('{{$x := 1}}{{include "partials/server.tmpl"}}', { files })).toBe(
      'server <no value>;',
    );
  });
  test('included files are dependencies', async () => {
    const template = await compile('{{if false}}{{include "outer.tmpl" 1}}{{end}}', { files });
    expect(template.files).toEqual([
      'templates/t.tmpl',
      'templates/outer.tmpl',
      'templates/partials/server.tmpl',
    ]);
  });
  test('an error in an included file names both positions', async () => {
    expect(await renderError('\n{{include "bad.tmpl"}}', { files })).toBe(
      'template: t.tmpl:2:2: executing "t.tmpl" at <include "bad.tmpl">: error calling include: execute include bad.tmpl: ' +
        'template: bad.tmpl:2:2: executing "bad.tmpl" at <getv "/none">: error calling getv: key does not exist: /none',
    );
  });
  test('a cycle is rejected', async () => {
    expect(await renderError('{{include "a.tmpl"}}', { files })).toContain(
      'include cycle detected: a.tmpl is already being processed',
    );
    expect(await renderError('{{include "self.tmpl"}}', { files })).toContain(
      'include cycle detected: self.tmpl',
    );
    expect(await renderError('{{include "t.tmpl"}}', { files })).toContain('include cycle detected: t.tmpl');
  });
  test.each(['../secret.tmpl', '/etc/passwd', 'partials/../../x', '..', '.', ''])(
    '%j leaves the directory',
    async (name) => {
      expect(await renderError(`\n{{include ${JSON.stringify(name)}}}`, { files })).toBe(
        `template: t.tmpl:2: include path "${name}" is outside template directory`,
      );
    },
  );
  test('a missing file is reported at compile time', async () => {
    expect(await renderError('{{fail "not reached"}}{{include "none.tmpl"}}', { files })).toBe(
      "template: t.tmpl:1: templates/none.tmpl can't be read: there is no such file",
    );
  });
  test('a name may be computed, and come from a key', async () => {
    const keys = { '/which': 'partials/server.tmpl' };
    const setup = { files, keys };
    expect(await render('{{include (print "partials/" "server.tmpl") 1}}', setup)).toBe('server 1;');
    expect(await render('{{include (getv "/which") "k"}}', setup)).toBe('server k;');
    expect(await render('{{getv "/which" | include}}', setup)).toBe('server <no value>;');
    expect(await render('{{$n := "outer.tmpl"}}{{include $n 2}}', setup)).toBe('[server 2;]');
    expect(await render('{{define "t"}}<{{.}}>{{end}}{{$n := "t"}}{{include $n 3}}', setup)).toBe('<3>');
    expect(await render('{{include (print "./partials//" "server.tmpl") 4}}', setup)).toBe('server 4;');
  });
  test('with a computed name, every file and directory is a dependency, and an invalid file fails only if it is included', async () => {
    const moreFiles = { ...files, 'broken.tmpl': '{{if}}', 'latin1.txt': 'plain', '.hidden.tmpl': 'no' };
    const template = await compile('{{include (print "latin1" ".txt")}}', { files: moreFiles });
    expect(template.files).toEqual(
      expect.arrayContaining([
        'templates',
        'templates/partials',
        'templates/broken.tmpl',
        'templates/latin1.txt',
      ]),
    );
    expect(template.files).not.toContain('templates/.hidden.tmpl');
    expect(template.render(renderContext({})).text).toBe('plain');
    expect(await renderError('\n{{include (print "broken" ".tmpl")}}', { files: moreFiles })).toBe(
      'template: t.tmpl:2:2: executing "t.tmpl" at <include (print "broken" ".tmpl")>: error calling include: ' +
        'parse include broken.tmpl: template: broken.tmpl:1: missing value for if',
    );
    expect(await renderError('{{include (print "." "hidden.tmpl")}}', { files: moreFiles })).toContain(
      `${UNKNOWN_TEMPLATE} ".hidden.tmpl"`,
    );
  });
  test.each(['../secret.tmpl', '/etc/passwd', 'partials/../../x', '..', '.', '', 'a/', 'a\0b'])(
    "a computed name can't leave the directory: %j",
    async (name) => {
      expect(await renderError('\n\n{{include (getv "/n")}}', { files, keys: { '/n': name } })).toBe(
        'template: t.tmpl:3:2: executing "t.tmpl" at <include (getv "/n")>: error calling include: ' +
          `include path ${JSON.stringify(name)} is outside template directory (while processing "/n")`,
      );
    },
  );
  test('a cycle of computed names is rejected, however the paths are spelled', async () => {
    const loop = {
      'x.tmpl': '{{include (print "d/../y" ".tmpl")}}',
      'y.tmpl': '{{include (print "./x" ".tmpl")}}',
    };
    expect(await renderError('{{include (print "x" ".tmpl")}}', { files: loop })).toContain(
      'include cycle detected: ./x.tmpl is already being processed',
    );
    expect(await renderError('{{include (print "t" ".tmpl")}}')).toContain('include cycle detected: t.tmpl');
  });
  test('a directory with too many files is reported at compile time, with the position', async () => {
    const many = Object.fromEntries(Array.from({ length: 1_001 }, (_, index) => [`p/${index}.tmpl`, 'x']));
    expect(await renderError('\n{{$n := "p/1.tmpl"}}{{include $n}}', { files: many })).toBe(
      'template: t.tmpl:2: include with a computed name needs every file of the templates directory: ' +
        'the directory templates has more than 1000 files',
    );
  });
  test('a file is distinguished from a template of the same name', async () => {
    const sameNames = {
      'p/t.tmpl': 'file {{include "t.tmpl"}}',
      'p/u.tmpl': '{{define "v.tmpl"}}own{{end}}{{include "v.tmpl"}}',
    };
    expect(await render('{{include "p/u.tmpl"}}', { files: sameNames })).toBe('own');
    expect(await renderError('{{include "p/t.tmpl"}}', { files: sameNames })).toContain(
      'include cycle detected: t.tmpl',
    );
  });
  test('a template defined in the file is called by its name', async () => {
    expect(
      await render('{{define "t"}}<{{.}}>{{end}}{{include "t" 1}}{{executeTemplate "t" 2 | len}}', { files }),
    ).toBe('<1>3');
    expect(await render('{{include "defines.tmpl"}}', { files })).toBe('its own');
    expect(await renderError('{{executeTemplate "none"}}')).toContain(
      `error calling executeTemplate: ${UNKNOWN_TEMPLATE} "none"`,
    );
  });
});

describe('a missing key in nested maps', () => {
  const keys = { '/x': '{"a":{"b":null}}' };
  test('has no value, while a field of nil is an error', async () => {
    expect(await render('{{$d := json (getv "/x")}}{{$d.a.b}} {{$d.no.such.field}}', { keys })).toBe(
      '<no value> <no value>',
    );
    expect(await renderError('{{$d := json (getv "/x")}}{{$d.a.b.c}}', { keys })).toContain(
      'nil pointer evaluating interface {}.c',
    );
  });
  test('no name reaches a prototype', async () => {
    expect(
      await render('{{$d := json (getv "/x")}}{{$d.constructor}}{{$d.__proto__}}{{$d.toString}}', { keys }),
    ).toBe('<no value>'.repeat(3));
    expect(await render('{{$d := json "{\\"__proto__\\":{\\"a\\":1}}"}}{{$d.__proto__.a}}{{$d.a}}')).toBe(
      '1<no value>',
    );
    expect(await renderError('{{(get "/x").constructor}}', { keys })).toContain(
      "can't evaluate field constructor in type memkv.KVPair",
    );
  });
});

describe('data from outside the store', () => {
  test('is requested, and output rendered without it is discarded', async () => {
    const template = await compile('{{range lookupIP "web.internal"}}{{.}} {{else}}{{getv "/none"}}{{end}}');
    expect(() => template.render(renderContext({}))).toThrow(
      'the template needs the addresses of web.internal',
    );
    const lookupCache = new LookupCache();
    lookupCache.set({ type: 'address', host: 'web.internal' }, { value: ['10.0.0.2', '10.0.0.1'] });
    expect(template.render(renderContext({ lookupCache })).text).toBe('10.0.0.1 10.0.0.2 ');
  });
  test('a failed lookup is empty, as in confd', async () => {
    const lookupCache = new LookupCache();
    lookupCache.set(
      { type: 'service', service: 'db', proto: 'tcp', domain: 'local' },
      { failure: plain('timed out') },
    );
    expect(
      await render('{{range lookupSRV "db" "tcp" "local"}}{{.Target}}{{else}}none{{end}}', { lookupCache }),
    ).toBe('none');
  });
  test("service records have Go's fields and kinds", async () => {
    const lookupCache = new LookupCache();
    const record = { target: 'a.local.', port: 5432, priority: 1, weight: 2 };
    lookupCache.set({ type: 'service', service: 'db', proto: 'tcp', domain: 'local' }, { value: [record] });
    const template =
      '{{range lookupSRV "db" "tcp" "local"}}{{.Target}}:{{.Port}} {{printf "%T" .Port}} {{eq .Port 5432}}{{end}}';
    expect(await render(template, { lookupCache })).toBe('a.local.:5432 uint16 true');
  });
});

test('a template sees only the keys of its resource, without the prefix', async () => {
  const setup = { keys: { '/app/a/x': '1', '/app/b': '2', '/other': '3' }, prefix: '/app' };
  expect(await render('{{range gets "/*"}}{{.Key}}{{end}} {{ls "/a"}} {{exists "/other"}}', setup)).toBe(
    '/b [x] false',
  );
});

test('50,000 keys in 500 upstreams', async () => {
  const keys: Record<string, string> = {};
  for (let service = 0; service < 500; service++) {
    for (let instance = 0; instance < 100; instance++)
      keys[`/svc/s${service}/i${instance}`] = `10.0.${instance}.1:80`;
  }
  const template = await compile(
    '{{range lsdir "/svc"}}upstream {{.}} {\n{{range gets (printf "/svc/%s/*" .)}}  server {{.Value}}; # {{base .Key}}\n{{end}}}\n{{end}}',
  );
  const context = renderContext({ keys, maxBytes: 1e7 });
  const text = template.render(context).text;
  expect(text.split('\n')).toHaveLength(51_001);
});
