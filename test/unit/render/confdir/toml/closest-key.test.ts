import { expect, test } from 'vitest';
import { problems, template, useDirectory } from '../temporary-confdir.ts';

useDirectory();

test.each([
  ['reload_command', 'reload_cmd'],
  ['reloadCommand', 'reload_cmd'],
  ['reload', 'reload_cmd'],
  ['check-command-timeout', 'check_cmd_timeout'],
  ['create_destination_directories', 'create_dest_dirs'],
  ['source', 'src'],
  ['destination', 'dest'],
  ['ownr', 'owner'],
])('%s suggests %s', async (written, meant) => {
  expect(await problems(template(`${written} = "a"`))).toEqual([
    `4:1 error unknown key ${written}: did you mean ${meant}?`,
  ]);
});

test.each(['permissions', 'reload_signal', '_'])('%s resembles no key', async (written) => {
  expect(await problems(template(`${written} = "a"`))).toEqual([expect.stringContaining('known keys are')]);
});
