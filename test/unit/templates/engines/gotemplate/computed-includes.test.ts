import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { renderDeps } from '../../../../../src/main/adapters/render-deps.ts';
import { Templates } from '../../../../../src/render/desired/definitions/templates.ts';
import { UNKNOWN_TEMPLATE } from '../../../../support/messages.ts';
import { renderContext } from '../../support.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'computed-'));
  mkdirSync(join(directory, 'parts'));
});
afterEach(() => rmSync(directory, { recursive: true }));

test('a template with a computed include is recompiled when a file below the directory is changed, added or removed', async () => {
  const put = (name: string, text: string): void => writeFileSync(join(directory, name), text);
  put('t.tmpl', '{{include (getv "/n")}}');
  put('plain.tmpl', '{{include "parts/a"}}');
  put('parts/a', 'one');
  const ports = renderDeps(new NodeClock(), silentLog);
  const templates = new Templates(directory, ports);
  const compiled = async (name: string) => {
    const { template, error } = await templates.compile({ srcPath: join(directory, name) });
    if (template === undefined) throw new Error(error);
    return template;
  };
  const text = async (n: string) =>
    (await compiled('t.tmpl')).render(renderContext({ keys: { '/n': n } })).text;
  expect(await text('parts/a')).toBe('one');
  const [first, plain] = [await compiled('t.tmpl'), await compiled('plain.tmpl')];
  expect(await compiled('t.tmpl')).toBe(first);
  put('parts/a', 'another');
  expect(await text('parts/a')).toBe('another');
  expect(await compiled('t.tmpl')).not.toBe(first);
  expect(await compiled('plain.tmpl')).not.toBe(plain);
  const second = await compiled('plain.tmpl');
  put('parts/b', 'new');
  expect(await text('parts/b')).toBe('new');
  expect(await compiled('plain.tmpl')).toBe(second);
  rmSync(join(directory, 'parts/b'));
  await expect(text('parts/b')).rejects.toThrow(`${UNKNOWN_TEMPLATE} "parts/b"`);
});
