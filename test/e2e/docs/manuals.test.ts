import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { confdManual } from '../../../docs/generator/conf.d/manual.ts';
import { referencePage } from '../../../docs/generator/conf.d/page.ts';
import { SETTINGS } from '../../../docs/generator/conf.d/settings.ts';
import { helpText, type Manual, section, terms } from '../../../docs/generator/manuals/manual.ts';
import { toMarkdown } from '../../../docs/generator/manuals/markdown.ts';
import { toRoff } from '../../../docs/generator/manuals/roff.ts';
import { COMMANDS, COMMANDS_BY_HEADING } from '../../../src/cli/confetctl/registry.ts';
import { execSettings } from '../../../src/config/config-file.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { flagRows } from '../../../src/lib/flags/usage.ts';
import { SUBCOMMANDS } from '../../../src/main/subcommands.ts';
import { parseToml } from '../../../src/render/confdir/toml/parse.ts';

const confetd = readFileSync('docs/reference/confetd.md', 'utf8');
const confetctl = readFileSync('docs/reference/confetctl.md', 'utf8');

test('the page of confetd names every flag, also the hidden ones', () => {
  const missing = Object.keys(DAEMON_FLAGS).filter((name) => !new RegExp(`--${name}[=\`]`).test(confetd));
  expect(missing).toEqual([]);
});

test('the page of confetd names the own flags of each command under that command', async () => {
  for (const [name, entry] of Object.entries(SUBCOMMANDS)) {
    const text = confetd.split(/^### /m).find((part) => part.startsWith(`confetd ${name}\n`));
    expect(text, name).toBeDefined();
    const own = Object.keys((await entry.load()).flags).filter((flag) => !(flag in DAEMON_FLAGS));
    for (const flag of own) expect(text, name).toContain(`--${flag}`);
  }
});

test('the page of confetctl names every flag of a command under that command', async () => {
  for (const [name, entry] of Object.entries(COMMANDS)) {
    const text = confetctl.split(/^### /m).find((part) => new RegExp(`^${name}\\s`).test(part));
    expect(text, name).toBeDefined();
    if (name === 'compact') continue;
    for (const flag of Object.keys((await entry.load()).flags)) expect(text, name).toContain(`--${flag}`);
  }
});

test('the page of confetctl describes every flag of a command under that command, or at the top of its section', async () => {
  for (const [heading, commands] of Object.entries(COMMANDS_BY_HEADING)) {
    const text = confetctl.split(/^## /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
    const [top = '', ...parts] = text.split(/^### /m);
    for (const [name, entry] of Object.entries(commands)) {
      if (name === 'compact') continue;
      const own = parts.find((part) => new RegExp(`^${name}\\s`).test(part));
      for (const [term] of flagRows((await entry.load()).flags))
        expect(top + own, name).toContain(`- \`${term.trim()}\`: `);
    }
  }
});

function readExecSection(text: string) {
  return execSettings(
    { path: 'confd.toml', text, table: parseToml(text).table ?? {}, entries: {}, warnings: [] },
    undefined,
  );
}

test('[exec] has the documented keys, and the example is valid', () => {
  const [, text = '', example = ''] = /^## A supervised command$(.*?)```toml\n(.*?)```/ms.exec(confetd) ?? [];
  const keys = [...text.matchAll(/^- `(\w+)`/gm)].map(([, key]) => key);
  expect(() => readExecSection(`${example}nobody_has_this_key = 1\n`)).toThrow(
    new RegExp(`known keys are ${keys.join(', ')}$`),
  );
  expect(readExecSection(example)).toMatchObject({ reloadSignal: 'SIGHUP', killTimeoutMs: 10_000 });
});

test('both formats escape what they would interpret', () => {
  const manual: Manual = {
    name: 'x',
    manSection: 1,
    summary: 's',
    blocks: [section('Use', ...helpText('.a <b> *\nwith `c*` --d:\n  e \\ f\n'), terms([['  --g', '_h']]))],
    seeAlso: ['y(8)'],
  };
  expect(toMarkdown(manual, 'x.ts', 'i')).toContain(
    '## Use\n.a \\<b> \\* with `c*` `--d`:\n\n```text\ne \\ f\n```\n\n- `--g`: \\_h\n',
  );
  expect(toRoff(manual, 'date', 'x 1')).toContain(
    '.SH USE\n.PP\n\\&.a <b> * with \\fBc*\\fR \\-\\-d:\n.PP\n.RS\n.nf\ne \\e f\n.fi\n.RE\n.TP\n\\fB\\-\\-g\\fR\n_h\n',
  );
});

test('the page of conf.d can neither leave out a setting nor invent one', () => {
  expect(() => referencePage('@settings template: src\n')).toThrow(/lacks .*hook\.command/);
  expect(() => referencePage('@settings hook: src\n')).toThrow("hook.src, which isn't a setting");
});

test('a setting that the page of conf.d has no line for follows the one that is declared before it', () => {
  const source = readFileSync('docs/generator/conf.d/page.md.in', 'utf8');
  const shortened = source.replace(': src dest ', ': src ').replace(' wait.min wait.max ', ' wait.min ');
  expect(source.length - shortened.length).toBe(' dest wait.max'.length);
  expect(referencePage(shortened)).toBe(referencePage(source));
});

test('the man page of conf.d has every setting, and no Markdown', () => {
  const page = toRoff(confdManual(), '2026-01-02', 'confetd');
  for (const { key } of SETTINGS)
    expect(page).toMatch(new RegExp(`^\\.TP\\n\\\\fB(\\w+\\.)?${key} \\(`, 'm'));
  expect(page).toContain('.TP\n\\fBwait.min (duration; required)\\fR\nHow long to wait');
  expect(page.split('\n').filter((line) => /\\\(ga|\*\*\w|\]\(|^[|@#]|<!/.test(line))).toEqual([]);
});
