import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFiles } from '../../support/daemon.ts';
import { expectShown } from '../../support/shown-output.ts';
import { ENTRYPOINT_GUIDE, shownFile } from './entrypoint-page.ts';
import { Reader } from './reader.ts';

test('the program starts with its rendered file, and not at all without its variable', async () => {
  const reader = await Reader.open(ENTRYPOINT_GUIDE);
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
});

test('a template needs no resource, and can be a file, a directory or standard input', async () => {
  const reader = await Reader.open(ENTRYPOINT_GUIDE);
  const file = shownFile(reader, 'output');
  async function expectPrinted(command: string, shown: string): Promise<void> {
    const env = { APP_DB_URL: 'postgres://db/shop', USER: 'you' };
    const { code, stdout } = await reader.run(`exec 2>&1\n${command}`, env);
    expectShown(stdout, shown);
    expect(code).toBe(0);
  }
  const render = 'confetd render env --template';
  await reader.follow('run');
  await expectPrinted(`${render} templates/app.conf.hbs`, file);
  await expectPrinted(`APP_WORKERS=8 ${render} templates/app.conf.hbs:app.conf`, 'app.conf  written  rev 1');
  expect(readFileSync(join(reader.directory, 'app.conf'), 'utf8')).toContain('workers = 8');
  await expectPrinted(
    `${render} templates:out -- cat out/app.conf`,
    `out/app.conf  created  2 lines\n${file}`,
  );
  await expectPrinted(`echo 'debug = {{APP_DEBUG}}' | APP_DEBUG=true ${render} -`, 'debug = true');
  await expectPrinted(`echo 'user = {{getenv "USER" "app"}}' | confetd render --template -`, 'user = you');
});

test('functions check and convert the variables', async () => {
  const reader = await Reader.open(ENTRYPOINT_GUIDE);
  await reader.follow('defaults');
  await reader.follow('functions');
  expect(await reader.run(`${reader.inline('APP_PORT=')} ${reader.block('functions')}`)).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/server\.conf\.hbs:2:10: valid: .* from 1 to 65535 .*variable APP_PORT/),
  });
  expect(await reader.run(reader.block('functions').replace('=shop', '='))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('set APP_NAME'),
  });
});

test('a password with quotes gives valid JSON, and a malformed file keeps the program from starting', async () => {
  const reader = await Reader.open(ENTRYPOINT_GUIDE);
  const { stdout, stderr } = await reader.run(reader.block('json'));
  expect(stderr + stdout).toBe(reader.block('json output'));
  expect(stdout).toBe(shownFile(reader, 'json output'));
  expect(JSON.parse(stdout)).toEqual({ password: 's3"cr\\et', workers: 4, debug: false });

  const replaceTemplate = (text: string) =>
    writeFiles(reader.directory, { 'json/templates/config.json.hbs': text });
  replaceTemplate(reader.inline('{{toJson (compact'));
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 0, stdout: '[]' });
  writeFiles(reader.directory, { token: 'a"b' });
  replaceTemplate(
    `[${reader.inline('{{escape (file').replace('/run/secrets/api_token', join(reader.directory, 'token'))}]`,
  );
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 0, stdout: JSON.stringify(['a"b']) });
  replaceTemplate('{"password": "{{getv "/app/password"}}" }');
  expect(await reader.run(reader.block('json'))).toMatchObject({ code: 1, stdout: '' });
});
