import { expect, test } from 'vitest';
import { isPrinted, resourcesFromArguments } from '../../../../src/render/confdir/template-argument.ts';
import { OUTPUT_IS_TEMPLATE } from '../../../support/messages.ts';

const OPTIONS = { cwd: '/srv', stdinPath: '/srv/<stdin>.hbs', umask: 0o22, includesOf: async () => [] };
const make = (...args: readonly string[]) => resourcesFromArguments(args, OPTIONS);

test('paths are taken literally, relative to the working directory', async () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: this is conf.d's syntax for a variable
  const name = '${HOME}';
  expect(await make(`../${name}.hbs:${name}`)).toMatchObject([
    { srcPath: `/${name}.hbs`, dest: `/srv/${name}`, subtrees: [''] },
  ]);
});

test('a template without a file is printed', async () => {
  expect((await make('a', 'b:-', 'c:/dev/stdout', 'd:out')).map(isPrinted)).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test('a printed template is declared sensitive only if the backend holds secrets', async () => {
  expect(await make('a')).toMatchObject([{ sensitive: undefined }]);
  expect(await resourcesFromArguments(['a'], { ...OPTIONS, secrets: 'all' })).toMatchObject([
    { sensitive: true },
  ]);
});

test('one template may be printed and written', async () => {
  expect(await make('a', 'a:out')).toHaveLength(2);
});

test.each([
  [[''], /expected IN or IN:OUT/],
  [['a:'], /expected IN or IN:OUT/],
  [['a:b:nginx -s reload'], /expected IN or IN:OUT/],
  [['a:b/'], /b\/ is a directory/],
  [['a:./a'], new RegExp(OUTPUT_IS_TEMPLATE)],
  [['a:out', 'b:out'], /names \/srv\/out twice/],
  [['a:b', 'b:out'], new RegExp(`/srv/b ${OUTPUT_IS_TEMPLATE}`)],
  [['/'], /is a directory: add the directory to write to/],
])('%j is rejected', async (args, message) => {
  await expect(make(...args)).rejects.toThrow(message);
});
