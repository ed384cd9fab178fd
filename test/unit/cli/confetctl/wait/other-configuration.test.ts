import { expect, test } from 'vitest';
import { describeOtherConfiguration } from '../../../../../src/cli/confetctl/wait/other-configuration.ts';

const configFiles = ['aaaa conf.d/web.toml', 'bbbb templates/my site.hbs', 'cccc templates/new.hbs'];
const checkout = { confdir: '.', templateSet: '', configFiles };

test('names the files in which a host differs from the checkout', () => {
  const ofHost = 'aaaa conf.d/web.toml\ndddd templates/my site.hbs\neeee templates/old.hbs';
  expect(describeOtherConfiguration({ files: [], configFiles: ofHost }, checkout)).toBe(
    'templates/my site.hbs differs, templates/new.hbs is missing, templates/old.hbs is extra',
  );
});

test("names no file of a host that doesn't list its files", () => {
  expect(describeOtherConfiguration({ files: [] }, checkout)).toMatch(/^compare the two directories/);
});
