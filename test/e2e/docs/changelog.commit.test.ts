// What a release has offered either stays, or has an entry in the changelog's "Upgrading".
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { documentedNames } from '../../../docs/generator/names.ts';

const RELEASED_NAMES = 'test/support/fixtures/released-names.txt';

const changelog = readFileSync('CHANGELOG.md', 'utf8');
const entries = changelog
  .split(/^(?=#{2,3} )/m)
  .filter((section) => section.startsWith('### Upgrading\n'))
  .flatMap((section) => section.split(/^#### /m).slice(1));
const present = new Set(await documentedNames());
const released = readFileSync(RELEASED_NAMES, 'utf8').trimEnd().split('\n');

if (process.env.TEST_SAVE_NAMES === '1')
  writeFileSync(RELEASED_NAMES, `${[...new Set([...released, ...present])].sort().join('\n')}\n`);

/** The vanished names that no line "Removed" of these entries has. A command includes its flags, and a metric its labels. */
function unannounced(names: ReadonlySet<string>, texts: readonly string[]): readonly string[] {
  const removed = texts.flatMap(
    (text) => /^- \*\*Removed:\*\* .*/m.exec(text)?.[0].match(/(?<=`)[^`,]+(?=`)/g) ?? [],
  );
  return released.filter((line) => {
    const name = line.replace(/^\w+: /, '');
    return (
      !names.has(line) && !removed.includes(name) && !removed.includes(name.replace(/ -[\w-]+$|\{\w+\}$/, ''))
    );
  });
}

test('no released name vanishes without an entry', () => {
  expect(unannounced(present, entries), 'keep these names, or list them in a line "Removed"').toEqual([]);
});

test.each([
  ['flag', 'confetctl put --wait'],
  ['flag', 'confetd --confdir'],
  ['setting', 'template.reload_cmd'],
  ['variable', 'CONFETD_KEY'],
  ['function', 'getv'],
  ['metric', 'confetd_problem{subject}'],
  ['reason', 'ServiceRejected'],
  ['field', 'hosts[].state'],
  ['field', 'Reason.code'],
  ['export', 'validate'],
])('the loss of the %s %s is noticed, also if an entry mentions it in passing', (kind, name) => {
  const line = `${kind}: ${name}`;
  const others = new Set([...present].filter((other) => other !== line));
  expect(unannounced(others, [`- **What to do:** use \`${name}\`.`])).toContain(line);
  expect(unannounced(others, [`- **Removed:** \`other\`, \`${name}\``])).not.toContain(line);
});

test("the changelog begins with the package's version, whose names are in the list once it is released", () => {
  const [, version, date] = /^## \[(.*)\] - (.*)/m.exec(changelog) ?? [];
  expect(version).toBe(JSON.parse(readFileSync('package.json', 'utf8')).version);
  const unlisted = date === 'Unreleased' ? [] : [...present].filter((line) => !released.includes(line));
  expect(unlisted, 'run this test with TEST_SAVE_NAMES=1').toEqual([]);
});

test('each entry says who is affected, how to find out, and what to do', () => {
  expect(entries).not.toEqual([]);
  for (const entry of entries)
    expect(entry).toMatch(
      /^.+\n- \*\*Affected:\*\* .+\n- \*\*To find out:\*\* .+\n- \*\*What to do:\*\* .+\n/,
    );
});

test('the replacements of old alert rules use reasons that confetd has had', () => {
  const reasons = changelog
    .match(/(?<=confetd_problem\{reason=~?")[^"]+/g)
    ?.flatMap((text) => text.split('\\|'));
  expect(released).toEqual(expect.arrayContaining(reasons?.map((reason) => `reason: ${reason}`) ?? ['none']));
});

test("/etc/default/confetd keeps its bytes, because dpkg would offer to replace a user's settings", () => {
  expect(createHash('sha256').update(readFileSync('packaging/debian/confetd.default')).digest('hex')).toBe(
    '3f63d2b4ecae1ba1c36b891c936ac17154d97d902c96f5520ddca1471cae9635',
  );
});
