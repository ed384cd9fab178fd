import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { OUT_OF_MEMORY, RENDERER_DOWN } from '../../support/messages.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

const resource = (name: string, src: string): string =>
  `[template]\nsrc = "${src}"\ndest = "${name}.out"\nmode = "0644"\nkeys = ["/${name}"]\nrender_timeout = "2m"\n`;

/** Each template exceeds the limit only while its key exists. */
const TEMPLATES = {
  lists: '{{$l := list}}{{range seq 1 100000}}{{$l = list $l (seq 1 10000)}}{{end}}',
  texts: '{{$l := list}}{{range seq 1 1000}}{{$l = list $l (toUpper (repeat 1000000 "x"))}}{{end}}',
  // Node keeps large results of Buffer.toString outside of the heap.
  external: '{{$l := list}}{{range seq 1 1000}}{{$l = list $l (base64Encode (repeat 1000000 "x"))}}{{end}}',
  split: '{{len (split (repeat 60000000 "x") "")}}',
  json: '{{len (jsonArray (printf "[%s{}]" (repeat 1000000 "{},")))}}',
  // The parser's own data exceeds the limit, which no check of the render can prevent.
  yaml: '{{len (parseYAML (repeat 500000 "- []\\n"))}}',
};

describe('a template that needs more memory than the renderer has', () => {
  const cwd = scratch();
  const read = (name: string): string => readFileSync(join(cwd, `${name}.out`), 'utf8');
  const crashes = (): number => daemon.process.output.split(`${RENDERER_DOWN}:`).length - 1;
  let daemon: Daemon;
  beforeAll(async () => {
    for (const [name, text] of Object.entries({ ...TEMPLATES, other: '{{getv "/other"}}' })) {
      writeFiles(cwd, {
        [`conf.d/${name}.toml`]: resource(name, `${name}.tmpl`),
        [`templates/${name}.tmpl`]: `{{if exists "/${name}"}}${text}{{else}}old{{end}}`,
      });
    }
    // A small heap makes the test quick.
    const env = { NODE_OPTIONS: '--max-old-space-size=128' };
    daemon = await Daemon.start({ program: NPM_CONFETD, cwd, env, args: ['--confdir', '.'] });
    await daemon.confetctl('wait', '--local');
  });
  afterAll(() => daemon?.stop());

  test.each(['lists', 'texts', 'external', 'split', 'json'])(
    'fails without affecting the others, and keeps its old file: %s',
    async (name) => {
      const { code, stderr } = await daemon.confetctl('put', '--wait', '--check=false', `/${name}`, '');
      expect([code, stderr]).toEqual([1, expect.stringMatching(`${name}.tmpl:1.* memory limit of \\d+ MiB`)]);
      expect([read(name), crashes()]).toEqual(['old', 0]);
      expect((await daemon.confetctl('del', '--wait', `/${name}`)).code).toBe(0);
    },
  );

  test("crashes the renderer's thread at most once, while the store and the other files keep working", async () => {
    await daemon.confetctl('put', '/yaml', '');
    await daemon.process.printed('yaml.tmpl exceeded its memory limit', 60_000);
    expect((await daemon.confetctl('put', '/other', 'new')).code).toBe(0);
    await waitForFile(join(cwd, 'other.out'), (text) => text === 'new');
    await eventually(async () => {
      const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
      expect(stdout).toContain(`yaml.tmpl ${OUT_OF_MEMORY}`);
    });
    expect([read('yaml'), crashes()]).toEqual(['old', 1]);

    // A retry of another file doesn't release the template.
    await daemon.confetctl('retry', join(cwd, 'other.out'));
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/yaml', 'again');
    expect([code, stderr, crashes()]).toEqual([1, expect.stringContaining("isn't run again"), 1]);

    await daemon.confetctl('del', '/yaml');
    await daemon.confetctl('retry', join(cwd, 'yaml.out'));
    await eventually(async () => expect((await daemon.confetctl('wait', '--local')).code).toBe(0));
  }, 90_000);
});
