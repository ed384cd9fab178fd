import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { byteText } from '../../../../../src/lib/text/byte-text.ts';
import type { OutputFormat } from '../../../../../src/render/confdir/types.ts';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../../../src/templates/engines/handlebars/engine.ts';
import { nodeResolver } from '../../../../../src/templates/resolver.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { ManualSource, Rig, resource } from '../support/rig.ts';

const BYTES = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
const VALUES: Readonly<Record<string, Buffer>> = {
  '/bin': BYTES,
  '/cut/1': Buffer.from([0x68, 0xc3]),
  '/cut/2': Buffer.from([0xa9, 0x21]),
  '/latin1': Buffer.from('caf\xe9', 'latin1'),
  '/fffd': Buffer.from('\ufffd'),
};

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'bytes-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** What a template's file holds, by way of the real engines and the whole pipeline. */
async function fileOf(
  extension: 'tmpl' | 'hbs',
  text: string | Buffer,
  more: { outputFormat?: OutputFormat } = {},
) {
  const source = new ManualSource();
  source.revision = 1;
  for (const [key, value] of Object.entries(VALUES)) source.keys.set(key, byteText(value));
  source.keys.set(byteText(Buffer.from('/odd/\xff\xfe', 'latin1')), 'odd');
  const path = join(directory, `t.${extension}`);
  writeFileSync(path, text);
  const files = new MemoryFiles([directory, '/out', '/state']);
  const rig = new Rig({ source, files, templates: directory });
  const engine =
    extension === 'tmpl' ? new GoTemplateEngine(new NodeDisk()) : new HandlebarsEngine(new NodeDisk());
  Object.assign(rig.deps, { engine: async () => engine });
  const resolver = nodeResolver;
  rig.resolve = (lookup) => resolver.resolve(lookup, new AbortController().signal);
  rig.files.put(path, String(text));
  await rig.start(resource('t', { srcPath: path, src: `t.${extension}`, ...more }));
  const file = await rig.files.read('/out/t');
  return file?.content ?? rig.status('t').lastError;
}

describe("a value that isn't UTF-8", () => {
  test.each([
    ['tmpl', '{{getv "/bin"}}'],
    ['hbs', '{{{getv "/bin"}}}'],
    ['tmpl', '{{base64Decode (base64Encode (getv "/bin"))}}'],
    ['hbs', '{{{base64Decode (base64Encode (getv "/bin"))}}}'],
    ['tmpl', '{{range getvs "/bin"}}{{.}}{{end}}'],
    ['hbs', '{{#gets "/bin"}}{{{value}}}{{/gets}}'],
    ['tmpl', '{{define "t"}}{{.}}{{end}}{{template "t" (getv "/bin")}}'],
    ['tmpl', '{{printf "%s" (getv "/bin")}}'],
    ['tmpl', '{{slice (getv "/bin") 0 100}}{{slice (getv "/bin") 100}}'],
  ] as const)('goes to the file byte for byte (.%s: %s)', async (extension, text) => {
    expect(await fileOf(extension, text)).toEqual(BYTES);
  });

  test('counts, cuts and hashes as bytes', async () => {
    const sum = createHash('sha256').update(BYTES).digest('hex');
    expect(String(await fileOf('tmpl', '{{len (getv "/bin")}} {{sha256sum (getv "/bin")}}'))).toBe(
      `256 ${sum}`,
    );
    expect(String(await fileOf('tmpl', '{{printf "%q %x" (getv "/latin1") (getv "/latin1")}}'))).toBe(
      '"caf\\xe9" 636166e9',
    );
    expect(String(await fileOf('tmpl', '{{eq (getv "/fffd") (getv "/latin1")}}'))).toBe('false');
  });

  test.each(['tmpl', 'hbs'] as const)(
    'a character whose parts meet in the text is whole (.%s)',
    async (extension) => {
      expect(String(await fileOf(extension, '{{getv "/cut/1"}}{{getv "/cut/2"}}'))).toBe('hé!');
      expect(await fileOf(extension, '{{getv "/latin1"}} {{getv "/fffd"}}')).toEqual(
        Buffer.from('636166e920efbfbd', 'hex'),
      );
    },
  );

  test('is JSON as Go has it: U+FFFD in a string', async () => {
    expect(String(await fileOf('tmpl', '{{toJson (getv "/latin1")}}'))).toBe('"caf\\ufffd"');
    expect(String(await fileOf('tmpl', '{{index (jsonArray (printf "[%q]" "x")) 0}}'))).toBe('x');
    expect(String(await fileOf('tmpl', '{{(json (printf "{\\"a\\":\\"%s\\"}" (getv "/latin1"))).a}}'))).toBe(
      'caf\ufffd',
    );
  });

  test('has no place in a file that is to be JSON: the position is reported, and the file stays', async () => {
    expect(await fileOf('tmpl', '{"a":\n "{{getv "/latin1"}}"}', { outputFormat: 'json' })).toBe(
      't.tmpl: line 2, column 6 of the text for /out/t is not json (output_format): not UTF-8',
    );
  });
});

describe("a key that isn't UTF-8", () => {
  test.each([
    ['tmpl', '{{range gets "/odd/*"}}{{base .Key}}={{.Value}}{{end}}'],
    ['hbs', '{{#gets "/odd/*"}}{{base key}}={{value}}{{/gets}}'],
    ['tmpl', '{{range ls "/odd"}}{{.}}={{getv (printf "/odd/%s" .)}}{{end}}'],
  ] as const)('is found, and printed byte for byte (.%s: %s)', async (extension, text) => {
    expect(await fileOf(extension, text)).toEqual(Buffer.from('\xff\xfe=odd', 'latin1'));
  });
});

describe("a template that isn't UTF-8", () => {
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

  test.each(['tmpl', 'hbs'] as const)('has its text copied byte for byte (.%s)', async (extension) => {
    // No template may have a zero byte.
    const text = BYTES.subarray(1);
    expect(await fileOf(extension, text)).toEqual(text);
  });

  // The results for .tmpl are those of Go's text/template.
  test.each([
    ['tmpl', 'caf\xe9 {{/* \xe9 */}}\xa0 {{- 1}}', 'caf\xe9 \xa01'],
    ['tmpl', '{{`caf\xe9`}} {{eq (getv "/latin1") `caf\xe9`}}', 'caf\xe9 true'],
    ['tmpl', '{{"caf\xe9"}}', 'caf\xef\xbf\xbd'],
    ['tmpl', '{{"\xe9\\n\\xe9"}}', '\xef\xbf\xbd\n\xe9'],
    ['tmpl', "{{'\xe9'}}", '65533'],
    ['tmpl', '\xe9{{include "part.tmpl"}}{{include (print "part" ".tmpl")}}', '\xe9\xfc\xfc'],
    ['hbs', 'caf\xe9 {{! \xe9 }}\xa0 {{~getv "/none" "\xe8"}}', 'caf\xe9 \xa0\xe8'],
    ['hbs', '\xe9{{> part}}', '\xe9\xfc'],
  ] as const)('is rendered (.%s: %s)', async (extension, text, expected) => {
    writeFileSync(join(directory, `part.${extension}`), latin1('\xfc'));
    expect(await fileOf(extension, latin1(text))).toEqual(latin1(expected));
  });

  test.each([
    ['\xe9\xe9{{index 1 1}}', 't.tmpl:1:4: executing'],
    ['{{\xe9}}', "unrecognized character in action: U+FFFD '\ufffd'"],
    ['{{end `\xe9\xe9\xe9\xe9`}}', 'unexpected "`\\xe9\\xe9\\xe9\\xe9`" in end'],
  ])("has Go's errors (%s)", async (text, expected) => {
    expect(await fileOf('tmpl', latin1(text))).toContain(expected);
  });
});

describe('a file that a template reads', () => {
  test('comes as bytes', async () => {
    writeFileSync(join(directory, 'data'), BYTES);
    expect(await fileOf('tmpl', `{{file "${directory}/data"}}`)).toEqual(BYTES);
  });
});
