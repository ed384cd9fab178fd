import { expect, test } from 'vitest';
import { logTo } from '../../../../src/lib/io/log.ts';
import { Pauses } from '../../../../src/render/desired/pauses.ts';
import type { StateDirectory } from '../../../../src/render/disk/state-directory.ts';
import { ManualClock } from '../../../support/clocks.ts';

async function load(text: string) {
  const warnings: string[] = [];
  const saved: string[] = [];
  const directory: Partial<StateDirectory> = {
    path: '/state',
    readText: async () => text,
    saveText: async (_name, content) => void saved.push(content),
    pathOf: (name) => `/state/${name}`,
  };
  const log = logTo((_level, _fields, message) => warnings.push(message), 'warn');
  const pauses = new Pauses({ directory: directory as StateDirectory, clock: new ManualClock(), log });
  await pauses.load();
  return { pauses, warnings, saved };
}

test("a pause whose details can't be read lasts until it is resumed, with a warning", async () => {
  const { pauses, warnings } = await load('{"/a":0,"/b":{"author":"eve","at":1,"until":0}}');
  expect(pauses.reason('/a')).toMatchObject({ code: 'Paused', until: undefined });
  expect(pauses.reason('/b')).toMatchObject({ author: 'eve' });
  expect(warnings).toEqual([expect.stringContaining("the pause of /a in /state/pauses can't be read")]);
});

test.each(['', '{"/a":', 'null', '7', '["/a"]'])(
  'a file of pauses with %j pauses everything',
  async (text) => {
    const { pauses, warnings } = await load(text);
    expect(pauses.reason('/a')).toMatchObject({ all: true, until: undefined });
    expect(warnings).toEqual([expect.stringContaining("/state/pauses can't be read")]);
  },
);

test('the pause of everything is saved with an empty key', async () => {
  const { pauses, saved } = await load('{"":{"author":"eve","at":1,"until":0}}');
  expect(pauses.reason('/a')).toMatchObject({ author: 'eve', all: true });
  await pauses.pause('/a', 0, 'bob');
  expect(saved.map((text) => Object.keys(JSON.parse(text)))).toEqual([['', '/a']]);
});
