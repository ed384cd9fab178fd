import { describe, expect, test } from 'vitest';
import { locateError } from '../../../../src/render/preview/locate-error.ts';

const resource = {
  position: { file: '/c/conf.d/a.toml', line: 3, column: 1 },
  srcPath: '/c/templates/a.tmpl',
};

describe('locateError', () => {
  test.each([
    ['a partial', { file: '/c/templates/p.hbs', line: 4, column: 2 }, '/c/templates/p.hbs', 4, 2],
    ['a Go template', { file: 'a.tmpl', line: 2, column: 5 }, '/c/templates/a.tmpl', 2, 5],
    [
      'a file that a Go template includes',
      { file: 'other.tmpl', line: 2, column: 5 },
      '/c/conf.d/a.toml',
      3,
      1,
    ],
    ['an error without a position', undefined, '/c/conf.d/a.toml', 3, 1],
  ])('%s', (_name, position, file, line, column) => {
    expect(locateError('wrong', position, resource)).toEqual({
      severity: 'error',
      file,
      line,
      column,
      message: 'wrong',
    });
  });

  test("doesn't repeat the position", () => {
    const position = { file: '/c/p.hbs', line: 4, column: 2 };
    expect(locateError('/c/p.hbs:4:2: wrong', position, resource).message).toBe('wrong');
    expect(locateError('/c/conf.d/a.toml:3: wrong', undefined, resource).message).toBe('wrong');
  });

  test('takes no position from the text, which may come from a key', () => {
    const message = '/etc/other:7:1: template: a.tmpl:9: wrong';
    expect(locateError(message, undefined, resource)).toMatchObject({ ...resource.position, message });
  });
});
