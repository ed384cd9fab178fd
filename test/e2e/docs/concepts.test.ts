import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';
import { Page } from '../operations/lan.ts';

test('the example of docs/concepts.md renders as the page shows', async () => {
  const page = new Page('concepts.md');
  const cwd = scratch();
  for (const name of ['conf.d/web.toml', 'templates/web.hbs']) writeFiles(cwd, { [name]: page.block(name) });
  writeFiles(cwd, { 'keys.yaml': 'web: { a: "10.0.0.1:8000", b: "10.0.0.2:8000" }\n' });
  const result = await run('/bin/sh', ['-c', `${inShell(CONFETD)} render --confdir . --mock keys.yaml`], {
    cwd,
  });
  expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining(page.block('result')) });
});
