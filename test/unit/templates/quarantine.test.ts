import { expect, test } from 'vitest';
import { CurrentTemplate, Quarantine } from '../../../src/templates/quarantine.ts';
import { OUT_OF_MEMORY } from '../../support/messages.ts';
import { renderContext } from './support.ts';

test('a template stays in quarantine until it is compiled again, and others record that they run', async () => {
  const current = new CurrentTemplate();
  const released: string[] = [];
  const quarantine = new Quarantine({ current: current.shared, templates: ['/t/bad'] }, (path) =>
    released.push(path),
  );
  const engine = quarantine.guard({
    extension: '.tmpl',
    compile: async (path) => ({ files: [path], render: () => ({ text: current.path, warnings: [] }) }),
  });
  const render = async (path: string): Promise<string> =>
    (await engine.compile(path, '/t')).render(renderContext({})).text;

  await expect(render('/t/bad')).rejects.toThrow(`/t/bad ${OUT_OF_MEMORY}`);
  expect([await render('/t/größer'), current.path, released]).toEqual(['/t/größer', '', []]);
  expect([await render('/t/bad'), released]).toEqual(['/t/bad', ['/t/bad']]);
});

test("a retry releases only its own file's template", async () => {
  const released: string[] = [];
  const templates = ['/t/a', '/t/b'];
  const quarantine = new Quarantine({ current: new CurrentTemplate().shared, templates }, (path) =>
    released.push(path),
  );
  const engine = quarantine.guard({
    extension: '.tmpl',
    compile: async (path) => ({ files: [path], render: () => ({ text: '', warnings: [] }) }),
  });
  for (const path of templates) {
    const template = await engine.compile(path, '/t');
    expect(() => template.render({ ...renderContext({}), dest: `${path}.out` })).toThrow('memory limit');
  }
  quarantine.release(['/other.out', '/t/b.out']);
  expect(released).toEqual(['/t/b']);
});
