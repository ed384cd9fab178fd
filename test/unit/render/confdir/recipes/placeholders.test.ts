import { describe, expect, test } from 'vitest';
import {
  fillCommand,
  fillPattern,
  fillText,
} from '../../../../../src/render/confdir/recipes/placeholders.ts';

const values = new Map([
  ['config', '/srv/my site/$a.conf'],
  ['options', "-p '/srv/x y' -q"],
  ['port', '80'],
]);

describe('the settings in a command', () => {
  test('are one word each, or inserted as written; src and dest are filled in later', () => {
    expect(fillCommand('web {{{options}}} -t {{ config }} {{src}} x={{.config}} {{ .dest }}', values)).toBe(
      `web -p '/srv/x y' -q -t '/srv/my site/$a.conf' {{src|quoted}} x='/srv/my site/$a.conf' {{dest|quoted}}`,
    );
  });

  test('leave no space behind if they are empty', () => {
    expect(
      fillCommand(
        'web {{{options}}} -t {{port}}',
        new Map([
          ['options', ''],
          ['port', ''],
        ]),
      ),
    ).toBe("web -t ''");
  });

  test('need no quotes in a list of words', () => {
    expect(fillCommand(['web', '-c={{config}}', '{{port}}', '{{dest}}'], values)).toEqual([
      'web',
      '-c=/srv/my site/$a.conf',
      '80',
      '{{dest}}',
    ]);
  });
});

describe('the settings in other texts', () => {
  test('are inserted as they are, and match only themselves in a regular expression', () => {
    expect(fillText('http://a:{{port}}{{config}}', values)).toBe('http://a:80/srv/my site/$a.conf');
    const pattern = new RegExp(fillPattern('^{{config}}{{{port}}}?$', values));
    expect(['/srv/my site/$a.conf8', '/srv/my site/$aXconf8'].map((text) => pattern.test(text))).toEqual([
      true,
      false,
    ]);
  });
});
