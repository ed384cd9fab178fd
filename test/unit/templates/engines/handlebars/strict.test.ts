import { hash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { COMPARED_WITH_NUMBER } from '../../../../support/messages.ts';
import { compileError, render, renderError, renderResult } from '../../support.ts';

const keys = {
  '/services/web/a': '127.0.0.1:8001',
  '/services/web/b': '127.0.0.1:8002',
  '/flag/off': 'false',
  '/flag/zero': '0',
  '/flag/on': 'yes',
  '/number': '41',
  '/lines': 'one\ntwo',
  '/nul': 'a\0b',
  '/json': '{"name":"x","deep":{"a":1},"list":[1,2],"toString":"own"}',
};

describe('names', () => {
  test.each([
    ['{{gest "/x"}}', 't.hbs:1:3: unknown function gest (did you mean get?)'],
    ['{{gtev "/x"}}', 't.hbs:1:3: unknown function gtev (did you mean getv?)'],
    ['{{executeTemplate "a"}}', 'executeTemplate runs what a Go template defines'],
    ['a\n {{ #gest "/x"}}{{/gest}}', 't.hbs:2:'],
    [
      '{{#with (get "/number")}}{{vlaue}}{{/with}}',
      'a pair has no field vlaue: it has key, value (did you mean value?)',
    ],
    ['{{#gets "/x/*"}}{{this.name}}{{/gets}}', 'a pair has no field name'],
    ['{{#each (ls "/") as |name|}}{{name.key}}{{/each}}', 'text has no field key'],
    ['{{#gets "/x/*"}}{{valueOf}}{{/gets}}', 'no field valueOf'],
    ['{{#gets "/x/*"}}{{this.__proto__}}{{/gets}}', 'no field __proto__'],
    ['{{helperMissing "x"}}', 'unknown function helperMissing'],
    ['{{#blockHelperMissing "x"}}{{/blockHelperMissing}}', 'unknown function blockHelperMissing'],
    ['{{#helperMissing}}{{/helperMissing}}', "helperMissing can't be called"],
    ['{{getv /number}}', 'put the key in quotes, as in {{getv "/number"}}'],
    ['{{range x}}', '.tmpl'],
    ['{{.Key}}', '.tmpl'],
    ['{{if true}}', 'if is a block'],
    ['{{add (if true) 1}}', 'ternary'],
    ['{{../x}}', 'leaves the template'],
  ])('%s is rejected at compile time', async (source, message) => {
    expect(await compileError(source)).toContain(message);
  });

  test.each(['nothing', 'valueOf', 'constructor', 'end'])('%s is a missing key', async (name) => {
    expect(await renderError(`{{${name}}}`)).toContain(`t.hbs:1:3: ${name} is absent: key does not exist`);
  });

  test('a bare name is a block parameter, then a function, then a field', async () => {
    const text = '{{#each (list (dict "hostname" "field"))}}';
    expect(await render(`${text}{{this.hostname}}{{/each}}`)).toBe('field');
    expect(
      await render('{{#each (ls "/") as |base|}}{{base}} {{/each}}', { keys: { '/a': '1', '/b': '2' } }),
    ).toBe('a b ');
    expect(await render('{{#each (list (dict "size" 3))}}{{size}}{{/each}}')).toBe('3');
    expect(await compileError(`{{#each (ls "/")}}{{base}}{{/each}}`)).toContain('text has no field base');
  });

  test('a call with arguments means the function, even if a block parameter has its name', async () => {
    expect(await render('{{#each (list "/a/b") as |base|}}{{base base}}{{print (base "/x")}}{{/each}}')).toBe(
      'bx',
    );
  });

  test('a prototype is out of reach, an own field of the same name is not', async () => {
    expect(await render('{{#with (json (getv "/json")) as |j|}}{{j.toString}}{{/with}}', { keys })).toBe(
      'own',
    );
    for (const name of ['constructor', '__proto__', 'hasOwnProperty', 'valueOf']) {
      expect(
        await renderError(`{{#with (json (getv "/json")) as |j|}}{{j.${name}}}{{/with}}`, { keys }),
      ).toContain('is absent');
    }
    expect(await render('{{#with (list "abc") as |l|}}{{l.length}}{{l.[0].length}}{{/with}}')).toBe('13');
    for (const name of ['l.map', 'l.constructor', 'l.[0].constructor'])
      expect(await renderError(`{{#with (list "abc") as |l|}}{{${name}}}{{/with}}`)).toContain('is absent');
  });

  test('a field named __proto__ in JSON is a field', async () => {
    const source = `{{#with (json (getv "/x")) as |j|}}{{j.__proto__.a}}{{/with}}`;
    expect(await render(source, { keys: { '/x': '{"__proto__":{"a":"own"}}' } })).toBe('own');
  });

  test('../ is the surrounding block, whatever the data', async () => {
    const source =
      '{{#each (split "x,y" ",")}}{{#each (split "x,y" ",")}}{{#if true}}{{../this}}{{this}} {{/if}}{{/each}}{{/each}}';
    expect(await render(source)).toBe('xx xy yx yy ');
  });

  test('an inner block parameter hides an outer one of the same name', async () => {
    const source =
      '{{#each (split "a,b" ",") as |i|}}{{#each (split "1,2" ",") as |i|}}{{i}}{{../this}} {{/each}}{{i}};{{/each}}';
    expect(await render(source)).toBe('1a 2a a;1b 2b b;');
  });
});

describe('calls', () => {
  test.each([
    ['{{print (getv)}}', 'getv takes 1 or 2 arguments, not 0'],
    ['{{getv "a" "b" "c"}}', 'getv takes 1 or 2 arguments, not 3'],
    ['{{add 1}}', 'add takes 2 arguments, not 1'],
    ['{{#gets}}{{/gets}}', 'gets is a function that needs arguments'],
    ['{{print (and)}}', 'and takes 1 argument or more, not 0'],
    ['{{getv "a" default="b"}}', 'getv takes no name=value arguments'],
    ['{{toUpper 5}}', 'argument 1 of toUpper must be text, and 5 is a number'],
    ['{{toUpper (gets "/x")}}', 'argument 1 of toUpper must be text, and (gets "/x") is a list'],
    ['{{join "a" ","}}', 'argument 1 of join must be a list'],
    ['{{getv null}}', 'null and undefined are absent values'],
    ['{{add 1 99999999999999999999}}', 'exceeds 2^53'],
  ])('%s is rejected at compile time', async (source, message) => {
    expect(await compileError(source)).toContain(message);
  });

  test('an absent argument is rejected, except by the functions that accept absent values', async () => {
    const inside = (body: string): string => `{{#with (dict "a" "x") as |m|}}${body}{{/with}}`;
    expect(await renderError(inside('{{toUpper m.b}}'))).toContain('m.b is absent');
    expect(await renderError(inside('{{eq m.b "x"}}'))).toContain('m.b is absent');
    expect(await renderError(inside('{{and m.b true}}'))).toContain('m.b is absent');
    expect(await renderError(inside('{{toJson m.b}}'))).toContain('m.b is absent');
    expect(await render(inside('{{default "d" m.b}}{{coalesce m.b m.c "c"}}{{empty m.b}}'))).toBe('dctrue');
    expect(
      await render(
        inside('{{#if m.b}}1{{else}}2{{/if}}{{#unless m.b}}3{{/unless}}{{#with m.b}}4{{else}}5{{/with}}'),
      ),
    ).toBe('235');
  });

  test('arithmetic reads decimal text, and nothing else', async () => {
    expect(await render('{{add (getv "/number") 1}}', { keys })).toBe('42');
    expect(await render('{{mul "-6" "7"}}')).toBe('-42');
    for (const text of ['1.5', '0x10', '', ' 1', '1e3', 'x']) {
      expect(await renderError(`{{add "${text}" 1}}`)).toContain('argument 1 must be a whole decimal number');
    }
  });

  test('comparing text with a number is rejected', async () => {
    expect(await renderError('{{#if (eq (getv "/number") 41)}}{{/if}}', { keys })).toContain(
      `the text "41" ${COMPARED_WITH_NUMBER} 41`,
    );
    expect(await renderError('{{lt "1" 2}}')).toContain("can't be compared");
    expect(await render('{{eq (atoi (getv "/number")) 41}}{{eq (getv "/number") "41"}}', { keys })).toBe(
      'truetrue',
    );
  });
});

describe('print', () => {
  test('text, numbers and booleans', async () => {
    expect(
      await render('{{getv "/number"}} {{add 1 2}} {{exists "/number"}} {{exists "/no"}}', { keys }),
    ).toBe('41 3 true false');
  });

  test('nothing is escaped', async () => {
    expect(await render('{{getv "/x"}}{{{getv "/x"}}}', { keys: { '/x': `<a href="b">&'` } })).toBe(
      `<a href="b">&'`.repeat(2),
    );
  });

  test.each([
    ['{{gets "/services/web/*"}}', 'is a list'],
    ['{{get "/number"}}', 'is a pair'],
    ['{{json (getv "/json")}}', 'is a map'],
    ['{{{json (getv "/json")}}}', 'is a map'],
    ['{{index (json (getv "/json")) "no"}}', 'is absent'],
    ['{{{index (json (getv "/json")) "no"}}}', 'is absent'],
    ['{{fromJson "null"}}', 'is absent'],
    ['{{reverse (gets "/services/web/*")}}', 'is a list'],
    ['{{#each (list (list 1))}}{{this}}{{/each}}', 'this is a list'],
  ])('%s is rejected', async (source, message) => {
    const error = await renderError(source, { keys });
    expect(error).toMatch(/^t\.hbs:1:\d+: /);
    expect(error).toContain(message);
  });

  test('{{x}} rejects line breaks and NUL, {{{x}}} prints them', async () => {
    for (const key of ['/lines', '/nul']) {
      expect(await renderError(`{{getv "${key}"}}`, { keys })).toContain('t.hbs:1:3: (getv');
      expect(await render(`{{{getv "${key}"}}}{{&getv "${key}"}}`, { keys })).toBe(
        (keys as Record<string, string>)[key]?.repeat(2),
      );
    }
    for (const code of [0, 10, 11, 12, 13, 0x85, 0x2028, 0x2029]) {
      expect(
        await renderError('{{getv "/x"}}', { keys: { '/x': `a${String.fromCharCode(code)}b` } }),
      ).toContain('would be read as syntax in a line');
    }
    expect(await render('{{getv "/x"}}', { keys: { '/x': 'a\tb é 😀' } })).toBe('a\tb é 😀');
  });

  describe.each(['\n', '\r\n'])('the final line break %j of a value with one line', (end) => {
    const values = { off: 'off', zero: '0', n: '10', none: '', pw: 's3', 'db/pw': 's3', which: 'db' };
    const keys = Object.fromEntries(Object.entries(values).map(([name, value]) => [`/${name}`, value + end]));

    test.each([
      ['{{pw}} {{getv "/pw"}} {{default "d" none}} {{print pw ":" pw}}', 's3 s3 d s3:s3'],
      ['{{#if off}}1{{/if}}{{#if none}}2{{/if}}{{#with off}}3{{/with}}{{#with none}}4{{/with}}', ''],
      ['{{#off}}1{{/off}}{{#if (or off zero)}}2{{/if}}{{#unless (not off)}}3{{/unless}}', ''],
      ['{{#if zero includeZero=true}}1{{/if}}{{#if (default "on" none)}}2{{/if}}', '12'],
      [
        '{{{eq pw "s3"}}} {{eq (toUpper pw) "S3"}} {{hasSuffix "3" pw}} {{empty none}}',
        'true true true true',
      ],
      [
        '{{has "s3" (getvs "/db/*")}} {{contains pw @nl}} {{gt (int n) 9}} {{{add n 1}}}',
        'true false true 11',
      ],
      ['{{{ternary "a" "b" off}}} {{{or none "d"}}} {{join (list pw n) ","}}', 'b d s3,10'],
      [
        '{{quote pw}} {{{squote pw}}} {{shquote pw}} {{urlquery pw}} {{printf "%q" pw}}',
        `"s3" 's3' 's3' s3 "s3"`,
      ],
      [
        '{{{toJson db}}} {{{toYaml (dict "a" pw)}}} {{{quote (print pw "@db")}}}',
        '{"pw":"s3"} a: s3 "s3@db"',
      ],
      ['{{#each (gets (print "/" which "/*"))}}{{toJson this}}{{/each}}', '{"Key":"/db/pw","Value":"s3"}'],
      ['{{lookup (lookup this which) "pw"}}', 's3'],
    ])('is ignored in %s', async (source, text) => {
      expect(await render(source, { keys })).toBe(text);
    });

    test('is kept by three braces, hashes, base64 and len', async () => {
      const exact = `s3${end}`;
      const raw = '{{{pw}}}{{{default "d" pw}}}{{{or pw "d"}}}{{#with pw}}{{{this}}}{{/with}}';
      expect(await render(raw, { keys })).toBe(exact.repeat(4));
      expect(await render('{{sha256sum pw}} {{quote (b64enc (print pw))}} {{len pw}}', { keys })).toBe(
        `${hash('sha256', exact)} "${btoa(exact)}" ${exact.length}`,
      );
    });

    test('hides neither a lost false word nor the key of an error', async () => {
      for (const source of ['{{#if zero}}weight {{zero}}{{/if}}', '{{or zero 1}}', '{{{or zero 1}}}'])
        expect((await renderResult(source, { keys })).mistakes).toEqual([
          expect.stringMatching(/zero .*counts as false/),
        ]);
      expect(await renderError('{{int off}}', { keys })).toContain('processing "/off"');
    });

    test('is not one that the template adds', async () => {
      expect(await render('{{println pw}}', { keys })).toBe('s3\n');
      expect(await render('{{quote (print pw @nl)}}', { keys })).toBe('"s3\\n"');
    });

    test.each([
      '{{toJson (json log)}}',
      '{{#with (parseYAML log)}}{{toJson this}}{{/with}}',
      '{{#with (json log)}}{{toJson (dict "formats" formats)}}{{/with}}',
    ])('is not one within parsed data: %s', async (source) => {
      const log = JSON.stringify({ formats: [`%h${end}`] });
      expect(await render(source, { keys: { '/log': log + end } })).toBe(log);
    });

    test.each([
      ['json', '{"a":"x\\u000A"}'],
      ['parseYAML', 'a: |\n  x\n'],
    ])('is not one that %s reads from %j', async (parser, text) => {
      expect(await render(`{{toJson (${parser} text)}}`, { keys: { '/text': text } })).toBe('{"a":"x\\n"}');
    });

    test('is not that of a value with several lines', async () => {
      const keys = { '/a': `a${end}b${end}`, '/b': `b${end}${end}` };
      expect(await render('{{toJson a}}', { keys })).toBe(JSON.stringify(keys['/a']));
      for (const source of ['{{a}}', '{{b}}'])
        expect(await renderError(source, { keys })).toContain('line break');
    });
  });

  test('a literal is a name', async () => {
    expect(await render('{{"a b"}}{{5}}{{[this]}}', { keys: { '/a b': 'x', '/5': 'y', '/this': 'z' } })).toBe(
      'xyz',
    );
  });

  test('@nl and @tab print', async () => {
    expect(await render('a{{@nl}}b{{@tab}}c')).toBe('a\nb\tc');
  });
});

describe('blocks', () => {
  test('each rejects text, absent values, numbers and pairs', async () => {
    expect(await compileError('{{#each "abc"}}{{/each}}')).toContain(
      'each needs a list or a map, and "abc" is text',
    );
    expect(await compileError('{{#each (get "/x")}}{{/each}}')).toContain('is a pair');
    expect(await renderError('{{#each (fromJson "3")}}{{/each}}')).toContain('not the number 3');
    expect(await renderError('{{#each (fromJson "\\"a,b\\"")}}{{/each}}')).toContain(
      '(split …) or (fromJson …)',
    );
    expect(await renderError('{{#each (index (dict "a" 1) "b")}}{{/each}}')).toContain('is absent');
    expect(await render('{{#each (index (dict "a" 1) "b")}}{{else}}x{{/each}}')).toBe('x');
  });

  test('each loops over lists and maps', async () => {
    expect(
      await render(
        '{{#each (list "a" "b" "c") as |x i|}}{{i}}{{x}}{{#if @first}}<{{/if}}{{#if @last}}>{{/if}}{{@index}} {{/each}}',
      ),
    ).toBe('0a<0 1b1 2c>2 ');
    expect(
      await render('{{#each (dict "b" 1 "a" 2) as |v k|}}{{k}}={{v}}={{@key}}={{@index}} {{/each}}'),
    ).toBe('b=1=b=0 a=2=a=1 ');
    expect(await render('{{#each (dict "b" 1 "10" 2 "9" 3) as |v k|}}{{k}} {{/each}}')).toBe('9 10 b ');
    expect(await render('{{#each (list)}}x{{else}}none{{/each}}{{#each (dict)}}x{{else}}none{{/each}}')).toBe(
      'nonenone',
    );
  });

  test('@key of a list is its index, and @../index is that of the enclosing loop', async () => {
    expect(
      await render('{{#each (list 1 1)}}{{#each (list 1)}}{{@key}}{{@../index}}{{/each}}{{/each}}'),
    ).toBe('0001');
  });

  test('includeZero makes 0 true', async () => {
    expect(await render('{{#if (fromJson "0")}}a{{/if}}{{#if 0 includeZero=true}}b{{/if}}')).toBe('b');
  });

  test('a raw block prints its content, and log prints nothing', async () => {
    expect(await render('{{{{raw}}}}{{x}}{{{{/raw}}}}{{log "x"}}')).toBe('{{x}}');
  });

  test('if takes the texts false and 0 for false', async () => {
    for (const key of ['/flag/off', '/flag/zero']) {
      for (const block of [
        `{{#if (getv "${key}")}}1{{else}}2{{/if}}`,
        `{{#unless (getv "${key}")}}2{{/unless}}`,
        `{{#if (not (getv "${key}"))}}2{{/if}}`,
        `{{#if (and (getv "${key}") true)}}1{{else}}2{{/if}}`,
      ]) {
        expect(await render(block, { keys })).toBe('2');
      }
    }
    expect(await render('{{#if (parseBool (getv "/flag/off"))}}1{{else}}2{{/if}}', { keys })).toBe('2');
    expect(
      await render('{{#if (getv "/flag/on")}}1{{else}}2{{/if}}{{#if ""}}3{{else}}4{{/if}}', { keys }),
    ).toBe('14');
  });

  test('a function opens #each if it returns a list, #if if it returns a boolean, and otherwise no block', async () => {
    expect(await render('{{#gets "/services/web/*"}}{{base key}}={{value}} {{/gets}}', { keys })).toBe(
      'a=127.0.0.1:8001 b=127.0.0.1:8002 ',
    );
    expect(await render('{{#gets "/no/*"}}x{{else}}none{{/gets}}', { keys })).toBe('none');
    expect(await render('{{^gets "/no/*"}}none{{/gets}}', { keys })).toBe('none');
    expect(await render('{{#lsdir "/services" as |s|}}{{s}}{{/lsdir}}', { keys })).toBe('web');
    expect(
      await render('{{#exists "/number"}}yes{{else}}no{{/exists}}{{#eq 1 2}}yes{{else}}no{{/eq}}', { keys }),
    ).toBe('yesno');
    expect(await render('{{#exists "/no"}}1{{else exists "/number"}}2{{else}}3{{/exists}}', { keys })).toBe(
      '2',
    );
    expect(await compileError('{{#getv "/x"}}{{/getv}}')).toContain("can't open a block");
    expect(await compileError('{{#get "/x"}}{{/get}}')).toContain('{{#with (get …)}}');
  });

  test('a value opens a section', async () => {
    const body = '{{#a}}{{.}}{{/a}} {{#b}}{{c}}{{/b}} {{#t}}{{a.length}}{{/t}} {{^e}}none{{/e}}';
    expect(await render(`{{#with (json '{"a":[1,2],"b":{"c":3},"t":true,"e":[]}')}}${body}{{/with}}`)).toBe(
      '12 3 2 none',
    );
  });

  test('block parameters must be distinct, and no more than the block provides', async () => {
    expect(await compileError('{{#each (ls "/") as |a b c|}}{{/each}}')).toContain(
      'gives 2 block parameters',
    );
    expect(await compileError('{{#if true as |a|}}{{/if}}')).toContain('gives 0 block parameters');
    expect(await compileError('{{#with (get "/x") as |a b|}}{{/with}}')).toContain(
      'gives 1 block parameters',
    );
    expect(await compileError('{{#each (ls "/") as |a a|}}{{/each}}')).toContain('uses the same name twice');
    expect(await compileError('{{^each (ls "/") as |a|}}{{/each}}')).toContain('else part');
  });

  test('blocks take one argument', async () => {
    expect(await compileError('{{#each gets "/x/*"}}{{/each}}')).toContain('put a call in parentheses');
    expect(await compileError('{{#if}}{{/if}}')).toContain('if takes 1 argument, not 0');
  });

  test('with renders its else part for an empty value', async () => {
    expect(await render('{{#with (getv "/x" "") as |v|}}{{v}}{{else}}none{{/with}}')).toBe('none');
    expect(await render('{{#with (get "/number")}}{{key}}={{value}}{{/with}}', { keys })).toBe('/number=41');
    expect(await render('{{#with (add 0 0) as |n|}}{{n}}{{else}}none{{/with}}')).toBe('0');
  });
});

describe('decorators and variables', () => {
  test.each([
    ['{{* x}}', 'the only decorator'],
    [
      '{{@foo}}',
      'unknown @foo: there are @root @revision @src @dest @item @name @nl @tab @index @key @first @last',
    ],
  ])('%s is rejected at compile time', async (source, message) => {
    expect(await compileError(source)).toContain(message);
  });

  test('the data variables', async () => {
    for (const name of ['@index', '@src.x']) expect(await renderError(`{{${name}}}`)).toContain('is absent');
    expect(await render('{{@revision}} {{@src}} {{@dest}}')).toBe('7 t.hbs /out/t');
  });
});

describe('a tag that is meant for another program', () => {
  test.each([
    '{{ $labels.instance }}',
    '{{ $value }}',
    '{{ $value | humanizePercentage }}',
    '{{ printf "%.2f" $value }}',
    '{{ humanize $value }}',
    '{{ .CommonLabels.job }}',
    '{{ template "slack.title" . }}',
    '{{ name | upper }}',
  ])('%s is answered with the escape, which works', async (tag) => {
    const setups = [{ keys }, { origin: 'env' }, { keys, subtrees: ['/number'] }];
    for (const setup of setups)
      for (const source of [tag, `{{#each (gets "/number")}}${tag}{{else}}${tag}{{/each}}`]) {
        const message = await renderError(source, setup);
        expect(message).toContain('write \\{{');
        expect(message).not.toContain('environment variable');
      }
    expect(await render(`\\${tag}`)).toBe(tag);
  });

  test('a field whose name begins with $ can be read', async () => {
    expect(await render('{{#with (json a)}}{{$ref}}{{/with}}', { keys: { '/a': '{"$ref":"x"}' } })).toBe('x');
  });
});

describe('syntax errors', () => {
  test.each([
    ['{"a":{{x}}}', 't.hbs:1:9: }}} where }} was expected: for a brace after a value write {{x~}} }'],
    ['a\nbb {{#if true}}\n', 'the file ends before {{/if}}'],
    ['{{#if true}}{{/each}}', 't.hbs:1:4: {{#if}} is closed by {{/each}}: write {{/if}}'],
    ['{{/if}}', 't.hbs:1:1: this closes a block that was not opened'],
    ['{{else}}', '{{else}} without a block'],
    ['\n\n  {{getv "/x" | base}}', 't.hbs:3:15: Handlebars has no pipes'],
    ['{{{getv "/x"}}', '{{{ must be closed by }}}'],
    ['{{getv "/x"', 't.hbs:1:'],
    ['a {{x};\nb {{y}};', 'the tag is not closed: end it with }}'],
    ['a {{getv "/x" "}}"} {{y}}', 'the tag is not closed: end it with }}'],
    ['{{escape (getv "/x" ")"}}', 'a ( is not closed: add )'],
    ['{{base (getv "/x"))}}', 'unexpected'],
    ['{{!-- never closed', 'not closed'],
    ['{{$x := 1}}', '.tmpl'],
  ])('%s', async (source, message) => {
    expect(await compileError(source)).toContain(message);
  });

  test('the suggested fix for a brace after a value works', async () => {
    expect(await render('{"a":{{getv "/number"~}} }', { keys })).toBe('{"a":41}');
  });

  test('the documented pitfalls behave as described', async () => {
    expect(await render(`$${'{{{'}getv "/number"}}}`, { keys })).toBe('$41');
    expect(await render('a\n{{#if false}}x{{/if}}\nb')).toBe('a\n\nb');
    expect(await render('\\{{x}}')).toBe('{{x}}');
  });
});
