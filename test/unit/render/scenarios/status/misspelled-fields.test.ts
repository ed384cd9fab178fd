import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import { scratch } from '../../../../support/daemon.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const TYPE = '"host=name port?=port"';
const TYPO = '{"host":"a","prot":1}';

describe.each([
  `{{range validGets "/s/*" ${TYPE}}}{{.Value}}{{end}}`,
  `{{range getvs "/s/*"}}{{len (valid (parseYAML .) ${TYPE})}}{{.}}{{end}}`,
])("somebody else's misspelled field in %s", (template) => {
  async function started() {
    const templates = scratch();
    const srcPath = join(templates, 't.tmpl');
    writeFileSync(srcPath, template);
    const files = new MemoryFiles([templates, '/out', '/state']);
    files.put(srcPath, template);
    const deps = { engine: async () => new GoTemplateEngine(new NodeDisk()) };
    const rig = new Rig({ source: sourceOf({ '/s/a': TYPO }), files, templates, deps });
    const file = resource('x', { srcPath, src: 't.tmpl' });
    return { rig: await rig.start(file), file };
  }

  test.each([
    ['{"host":"b"}', []],
    [TYPO, ['"prot"']],
    ['{"host":"b","Port":1}', ['"Port"']],
  ])("isn't told to a change to %s", async (value, names) => {
    const expected = names.map((name) => expect.stringContaining(name));
    const { rig } = await started();
    const { files } = await rig.predict({ '/s/b': value }, { purpose: 'preview' });
    expect.soft(files.map(({ warnings }) => warnings)).toEqual([expected]);

    await rig.put({ '/s/b': value });
    const { notices } = await rig.renderer.wait(2, 1_000, { keys: ['/s/b'], since: 2 });
    expect(notices.map(({ reason }) => reason?.message)).toEqual(expected);
    const all = await rig.renderer.wait(2, 1_000, { includesEarlier: true });
    expect(all.notices.map(({ reason }) => reason?.code)).toEqual(['KeyMisspelled']);
  });
});
