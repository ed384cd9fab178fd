import { describe, expect, it } from 'vitest';
import { load } from '../../../../src/render/confdir/load.js';
import { root, template, useDirectory, write } from './temporary-confdir.js';

useDirectory();

describe('a hook', () => {
  it('can be in a file of its own or next to a template', async () => {
    await write(
      'web.toml',
      template(
        '[[hook]]',
        'command = "a"',
        '[[hook]]',
        'keys = ["x"]',
        'prefix = "/p"',
        'command = ["b"]',
        'timeout = 3',
      ),
    );
    await write('x/alone.toml', '[[hook]]\ncommand = "c"');
    const { resources, hooks, problems } = await load(root);
    expect([problems, resources.length]).toEqual([[], 1]);
    expect(hooks).toMatchObject([
      { name: 'web#1', prefix: '', subtrees: [''], command: 'a', timeoutMs: 60_000, position: { line: 4 } },
      {
        name: 'web#2',
        prefix: '/p',
        subtrees: ['/p/x'],
        command: ['b'],
        timeoutMs: 3_000,
        position: { line: 6 },
      },
      { name: 'x/alone#1', command: 'c' },
    ]);
  });
});
