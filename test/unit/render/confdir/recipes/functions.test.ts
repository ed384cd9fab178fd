import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { commandText, commandTitle, substituteDest } from '../../../../../src/lib/subprocess/index.ts';
import { fillRecipe } from '../../../../../src/render/confdir/recipes/fill.ts';
import { readRecipe } from '../../../../../src/render/confdir/recipes/read-recipe.ts';
import { UNKNOWN_PLACEHOLDER } from '../../../../support/messages.ts';

const read = (functions: string) =>
  readRecipe(
    Buffer.from(`proof = { exit = true }
check_cmd = "twice hello {{src}}"
version_cmd = "app --version"
settings = { name_file = "" }
[functions]
${functions}`),
    'app.toml',
    'app',
  );

describe('the functions of a recipe', () => {
  test('can use settings and each other, and are defined only for commands that call one', () => {
    const { recipe } = read(
      `twice = 'greet "$1"; greet "$1"'\ngreet = 'echo "$1" {{name_file}} # a comment'`,
    );
    if (recipe === undefined) throw new Error('the recipe has an error');
    const { checkCmd = '', versionCmd } = fillRecipe(recipe, new Map([['name_file', 'a  b']]));
    expect(execFileSync('sh', ['-c', commandText(substituteDest(checkCmd, '/a'))]).toString()).toBe(
      'hello a  b\nhello a  b\n',
    );
    expect(commandTitle(checkCmd)).toMatch(/^twice hello \S+$/);
    expect(versionCmd).toBe('app --version');
  });

  test.each([
    ['"two words" = "true"', /can't be the name of a function/],
    ['twice = "cat {{dest}}"', /pass the file as an argument/],
    ['twice = "cat {{previous}}"', /pass the file as an argument/],
    ['twice = "cat {{config}}"', new RegExp(UNKNOWN_PLACEHOLDER)],
  ])('refuse %s', (line, message) => {
    expect(read(line).problems).toMatchObject([{ line: 6, message: expect.stringMatching(message) }]);
  });
});
