import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { renderDeps } from '../../../../../src/main/adapters/render-deps.ts';
import { Templates } from '../../../../../src/render/desired/definitions/templates.ts';
import { nodeResolver } from '../../../../../src/templates/resolver.ts';
import { NOT_REGULAR, OUTPUT_TOO_LONG, UNKNOWN_TEMPLATE } from '../../../../support/messages.ts';
import { renderContext } from '../../../templates/support.ts';

const SECRET = 'a secret';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'bad-input-'));
  mkdirSync(join(directory, 'templates/sub'), { recursive: true });
  writeFileSync(join(directory, 'secret'), SECRET);
});
afterEach(() => rmSync(directory, { recursive: true }));

function put(name: string, text: string): void {
  writeFileSync(join(directory, 'templates', name), text);
}

/** As the daemon compiles and renders it. */
async function outcome(name: string, setup: Parameters<typeof renderContext>[0] = {}): Promise<string> {
  const deps = renderDeps(new NodeClock(), silentLog);
  const templates = new Templates(join(directory, 'templates'), deps);
  const { template, error = '' } = await templates.compile({ srcPath: join(directory, 'templates', name) });
  if (template === undefined) return error.replaceAll(directory, '');
  try {
    return template.render(renderContext(setup)).text;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'template')
      return error.message.replaceAll(directory, '');
    throw error;
  }
}

describe('a link in the templates directory', () => {
  test.each(['t.tmpl', 't.hbs'])('may lead out of it, as in confd: %s', async (name) => {
    symlinkSync(join(directory, 'secret'), join(directory, 'templates', name));
    expect(await outcome(name)).toBe(SECRET);
  });

  test('may be what another template includes, in both languages', async () => {
    symlinkSync('../secret', join(directory, 'templates/s.tmpl'));
    symlinkSync('../../secret', join(directory, 'templates/sub/s.hbs'));
    put('t.tmpl', '{{include "s.tmpl"}}');
    put('t.hbs', '{{> sub/s}}');
    expect(await outcome('t.tmpl')).toBe(SECRET);
    expect(await outcome('t.hbs')).toBe(SECRET);
  });

  test('to a file may be included by a computed name, one to a directory elsewhere is not read', async () => {
    symlinkSync(join(directory, 'secret'), join(directory, 'templates/s.tmpl'));
    symlinkSync(directory, join(directory, 'templates/out'));
    put('t.tmpl', '\n{{include (getv "/n")}}');
    expect(await outcome('t.tmpl', { keys: { '/n': 's.tmpl' } })).toBe(`\n${SECRET}`);
    expect(await outcome('t.tmpl', { keys: { '/n': 'out' } })).toMatch(
      /^template: t\.tmpl:2:2: .*: include out: \/templates\/out is a link to .*, which is outside/,
    );
    expect(await outcome('t.tmpl', { keys: { '/n': 'out/secret' } })).toContain(
      `${UNKNOWN_TEMPLATE} "out/secret"`,
    );
  });

  test('may lead to another place in it, and the directory itself may be a link', async () => {
    put('sub/real.tmpl', 'real');
    symlinkSync('sub/real.tmpl', join(directory, 'templates/t.tmpl'));
    symlinkSync('templates', join(directory, 'linked'));
    expect(await outcome('t.tmpl')).toBe('real');
    expect(await outcome('../linked/t.tmpl')).toBe('real');
  });
});

describe('a template that is no file', () => {
  test.each(['t.tmpl', 't.hbs'])('a pipe or a directory is refused at once: %s', async (name) => {
    execFileSync('mkfifo', [join(directory, 'templates', name)]);
    expect(await outcome(name)).toMatch(new RegExp(`/templates/${name}.* can't be read: ${NOT_REGULAR}$`));
    rmSync(join(directory, 'templates', name));
    mkdirSync(join(directory, 'templates', name));
    expect(await outcome(name)).toMatch(new RegExp(`/templates/${name}.* can't be read: ${NOT_REGULAR}$`));
  });
});

describe('a variable of 100 MB', () => {
  const env = { BIG: 'x'.repeat(100 << 20) };
  test.each([
    [
      't.tmpl',
      new RegExp(
        String.raw`^template: t\.tmpl:2:2: executing "t\.tmpl" at <getenv "BIG">: .*${OUTPUT_TOO_LONG} 1000000 bytes$`,
      ),
    ],
    [
      't.hbs',
      new RegExp(String.raw`^/templates/t\.hbs:2:3: getenv: the output ${OUTPUT_TOO_LONG} 1000000 bytes$`),
    ],
  ])('is refused at its place: %s', async (name, told) => {
    put(name, '\n{{getenv "BIG"}}');
    expect(await outcome(name, { env })).toMatch(told);
  });
});

describe('a file that a template reads', () => {
  const contents = (path: string) =>
    nodeResolver.resolve({ type: 'file', path }, new AbortController().signal);

  test('is a regular one of 4 MiB at most', async () => {
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    writeFileSync(join(directory, 'large'), Buffer.alloc((4 << 20) + 1));
    for (const path of [join(directory, 'pipe'), '/dev/zero', directory])
      await expect(contents(path), path).rejects.toThrow(NOT_REGULAR);
    await expect(contents(join(directory, 'large'))).rejects.toThrow('larger than 4194304 bytes');
    expect(await contents(join(directory, 'secret'))).toBe('a secret');
  });
});

describe('a partial or include that was edited while confetd was stopped', () => {
  test.each([
    ['tmpl', '{{include "part.tmpl"}}'],
    ['hbs', '{{> part}}'],
  ])('makes a new version of its template: %s', async (extension, text) => {
    const clock = new NodeClock();
    const path = join(directory, 'templates', `t.${extension}`);
    const digest = async (): Promise<string | undefined> =>
      (
        await new Templates(join(directory, 'templates'), renderDeps(clock, silentLog)).compile({
          srcPath: path,
        })
      ).digest;
    put(`t.${extension}`, text);
    put(`part.${extension}`, 'old');
    const first = await digest();
    expect(await digest()).toBe(first);
    put(`part.${extension}`, 'edited');
    expect(await digest()).not.toBe(first);
  });
});
