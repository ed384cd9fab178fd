import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFiles } from '../../support/daemon.js';
import { shownFile } from './entrypoint-page.js';
import { Reader } from './reader.js';

test('the program starts with its rendered file, and not at all without its variable', async () => {
  const reader = await Reader.open('entrypoint');
  const stdout = shownFile(reader, 'output');
  await reader.follow('run');
  await reader.follow('missing', 1);

  const lists = reader.block('image').match(/\[.*\]/g) ?? [];
  const container = lists.flatMap((list) => JSON.parse(list) as string[]).join(' ');
  const image = { CONFETD_CONFDIR: reader.directory };
  expect(
    await reader.run(container, { ...image, APP_DB_URL: 'postgres://db/shop', APP_WORKERS: '' }),
  ).toMatchObject({
    code: 0,
    stdout,
  });
  expect(await reader.run(container, image)).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('APP_DB_URL'),
  });

  await reader.follow('template');
  expect(readFileSync(join(reader.directory, 'app.conf'), 'utf8')).toContain('workers = 8');
  const more = await reader.run(`exec 2>&1\n${reader.block('more templates')}`, { USER: 'you' });
  expect(more.code).toBe(0);
  reader.expectOutput('more templates', more.stdout);
});

test('functions check and convert the variables', async () => {
  const reader = await Reader.open('entrypoint');
  expect((await reader.run(reader.block('one line'))).stdout).toBe(reader.block('output of one line'));
  await reader.follow('defaults');
  await reader.follow('functions');
  await reader.follow('invalid', 1);
  expect(await reader.run(reader.block('functions').replace('=shop', '='))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('set APP_NAME'),
  });
});

test('a password with quotes gives valid JSON, and a malformed file keeps the program from starting', async () => {
  const reader = await Reader.open('entrypoint');
  const { stdout, stderr } = await reader.run(reader.block('json'));
  expect(stderr + stdout).toBe(reader.block('json output'));
  expect(stdout).toBe(shownFile(reader, 'json output'));
  expect(JSON.parse(stdout)).toEqual({ password: 's3"cr\\et', workers: 4, debug: false });

  const replaceTemplate = (text: string) =>
    writeFiles(reader.directory, { 'json/templates/config.json.hbs': text });
  replaceTemplate(reader.inline('{{toJson (compact'));
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 0, stdout: '[]' });
  replaceTemplate('{"password": "{{getv "/app/password"}}" }');
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 1, stdout: '' });
});
