import { describe, expect, test } from 'vitest';
import { selectResources } from '../../../../src/render/preview/selection.ts';
import { NO_RESOURCES, UNKNOWN_SELECTOR } from '../../../support/messages.ts';
import { resource } from '../scenarios/support/rig.ts';

const item = resource('sites[/a]', {
  dest: '/out/a',
  position: { file: '/c/conf.d/sites.toml', line: 1, column: 1 },
});
const second = resource('many#2', {
  dest: '/out/m2',
  position: { file: '/c/conf.d/many.toml', line: 9, column: 1 },
});
const nested = resource('sub/app', {
  position: { file: '/c/conf.d/sub/app.toml', line: 1, column: 1 },
  dest: '/out/n',
});
const all = [resource('x'), item, second, nested];
const selected = (...selectors: string[]): string[] =>
  all.filter(selectResources(selectors, all, '/out')).map(({ dest }) => dest);

describe('selectResources', () => {
  test('selects everything without selectors', () => {
    expect(selected()).toEqual(['/out/x', '/out/a', '/out/m2', '/out/n']);
  });

  test.each([
    ['a destination', '/out/x', ['/out/x']],
    ['a destination relative to the working directory', 'a', ['/out/a']],
    ["a resource's name", 'sites', ['/out/a']],
    ['one of several in a file', 'many#2', ['/out/m2']],
    ['a file of conf.d', 'sub/app.toml', ['/out/n']],
    ['its path', '/c/conf.d/many.toml', ['/out/m2']],
  ])('selects by %s', (_what, selector, expected) => {
    expect(selected(selector)).toEqual(expected);
  });

  test('rejects a selector that matches nothing, and lists the candidates', () => {
    expect(() => selected('x', 'nope')).toThrow(
      new RegExp(
        String.raw`^nope ${UNKNOWN_SELECTOR} conf\.d: expected one of /out/x \(x\.toml\), /out/a \(sites\.toml\)`,
      ),
    );
    expect(() => selectResources(['x'], [], '/')).toThrow(NO_RESOURCES);
  });
});
