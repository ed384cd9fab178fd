import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFiles } from '../../support/daemon.js';
import { Reader } from './reader.js';

test('the program starts with its rendered file, and not at all without its variable', async () => {
  const reader = await Reader.open('entrypoint');
  const stdout = reader.block('output');
  expect(await reader.run(reader.block('run'))).toMatchObject({ code: 0, stdout });

  const lists = reader.block('image').match(/\[.*\]/g) ?? [];
  const container = lists.flatMap((list) => JSON.parse(list) as string[]).join(' ');
  const image = { CONFETD_CONFDIR: reader.directory };
  expect(await reader.run(container, { ...image, APP_DB_URL: 'postgres://db/shop' })).toMatchObject({
    code: 0,
    stdout,
  });
  expect(await reader.run(container, image)).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('/app/db/url'),
  });

  expect(await reader.run(reader.block('template'))).toMatchObject({ code: 0, stdout });
  expect(readFileSync(join(reader.directory, 'app.conf'), 'utf8')).toContain('workers = 8');
  expect(await reader.run(reader.block('more templates'), { USER: 'me' })).toMatchObject({
    code: 0,
    stdout: `${stdout}user = me\n`,
  });
});

test('a password with quotes gives valid JSON, and a malformed file keeps the program from starting', async () => {
  const reader = await Reader.open('entrypoint');
  const { stdout } = await reader.run(reader.block('json'));
  expect(stdout).toBe(reader.block('json output'));
  expect(JSON.parse(stdout)).toEqual({ password: 's3"cr\\et', workers: 4 });

  const replaceTemplate = (text: string) =>
    writeFiles(reader.directory, { 'json/templates/config.json.hbs': text });
  replaceTemplate(reader.inline('{{toJson (compact'));
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 0, stdout: '[]' });
  replaceTemplate('{"password": "{{getv "/app/password"}}" }');
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 1, stdout: '' });
});
