import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NodeDisk } from '../../../../src/lib/fs/disk.ts';
import { GoTemplateEngine } from '../../../../src/templates/engines/gotemplate/engine.ts';
import { scratch } from '../../../support/daemon.ts';
import { judgeChange, judgeRevision } from '../../../support/judged-wait.ts';
import { MemoryFiles } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

/** The comparison is one of texts, so a number is a mistake which doesn't change the file. `off` only gives a note. */
const TEMPLATE = '{{getv "/name"}}{{if lt (getv "/debug") "9"}} low{{end}}{{if getv "/debug"}} debug{{end}}';

async function started(debug: string) {
  const templates = scratch();
  const srcPath = join(templates, 't.tmpl');
  writeFileSync(srcPath, TEMPLATE);
  const files = new MemoryFiles([templates, '/out', '/state']);
  files.put(srcPath, TEMPLATE);
  const deps = { engine: async () => new GoTemplateEngine(new NodeDisk()) };
  const rig = new Rig({ source: sourceOf({ '/name': 'a', '/debug': debug }), files, templates, deps });
  const file = resource('x', { srcPath, src: 't.tmpl' });
  await rig.start(file);
  return { rig, file };
}

test.each([
  ['causes the mistake', 'on', '/debug', '95', ['warned']],
  ['changes a file with a mistake', '95', '/name', 'b', ['warned']],
  ['ends the mistake', '95', '/debug', 'on', []],
  ["doesn't concern the file", '95', '/other', '1', []],
  ['causes a note', 'on', '/debug', 'off', []],
])('the check and the wait agree about a put that %s', async (_, debug, key, value, findings) => {
  const { rig } = await started(debug);
  const predicted = await rig.predict({ [key]: value });
  const response = await rig.renderer.wait(await rig.put({ [key]: value }), 1_000);
  expect([predicted.findings, judgeChange(response).verdict?.findings]).toEqual([findings, findings]);
});

test('a wait for all files reports an earlier mistake', async () => {
  const { rig } = await started('95');
  const revision = await rig.put({ '/other': '1' });
  const response = await rig.renderer.wait(revision, 1_000, { includesEarlier: true });
  expect(judgeRevision(response)).toMatchObject({
    verdict: { findings: ['warned'] },
    notices: [{ reason: { code: 'TemplateMistake' } }],
  });
});

test('a wait reports that its change has created a secret which every account can read', async () => {
  const rig = new Rig({ source: sourceOf({ '/other': '1' }) }).template('x', '$/password');
  await rig.start(resource('x', { sensitive: true, mode: undefined }));
  expect(judgeChange(await rig.renderer.wait(await rig.put({ '/password': 'p' }), 1_000))).toMatchObject({
    verdict: { findings: ['warned'] },
    notices: [{ reason: { code: 'SecretReadable' } }],
  });
});
