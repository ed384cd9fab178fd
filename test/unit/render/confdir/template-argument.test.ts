import { expect, test } from 'vitest';
import { isPrinted, resourcesFromArguments } from '../../../../src/render/confdir/template-argument.js';

const make = (...args: readonly string[]) => resourcesFromArguments(args, { cwd: '/srv' });

test('paths are taken literally, relative to the working directory', () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: this is conf.d's syntax for a variable
  const name = '${HOME}';
  expect(make(`../${name}.hbs:${name}`)).toMatchObject([
    { srcPath: `/${name}.hbs`, dest: `/srv/${name}`, subtrees: [''] },
  ]);
});

test('a template without a file is printed', () => {
  expect(make('a', 'b:-', 'c:/dev/stdout', 'd:out').map(isPrinted)).toEqual([true, true, true, false]);
});

test('the errors of a printed template are redacted only if the backend holds secrets', () => {
  expect(make('a')).toMatchObject([{ sensitive: false }]);
  expect(resourcesFromArguments(['a'], { secrets: 'all' })).toMatchObject([{ sensitive: true }]);
});

test('one template may be printed and written', () => {
  expect(make('a', 'a:out')).toHaveLength(2);
});

test.each([
  [[''], /expected IN or IN:OUT/],
  [['a:'], /expected IN or IN:OUT/],
  [['a:b:nginx -s reload'], /expected IN or IN:OUT/],
  [['a:b/'], /b\/ is a directory/],
  [['a:./a'], /would replace the template/],
  [['a:out', 'b:out'], /names \/srv\/out twice/],
  [['a:b', 'b:out'], /names \/srv\/b twice/],
])('%j is rejected', (args, message) => {
  expect(() => make(...args)).toThrow(message);
});
