import { expect, test } from 'vitest';
import { confetctlManual } from '../../../../packaging/manuals/confetctl.js';
import { confetdManual } from '../../../../packaging/manuals/confetd.js';
import { helpText, type Manual, section, terms } from '../../../../packaging/manuals/manual.js';
import { toMarkdown } from '../../../../packaging/manuals/markdown.js';
import { toRoff } from '../../../../packaging/manuals/roff.js';
import { COMMANDS } from '../../../../src/cli/confetctl/registry.js';
import { execSettings } from '../../../../src/main/flags/config-file.js';
import { DAEMON_FLAGS } from '../../../../src/main/flags/flags.js';
import { parseToml } from '../../../../src/render/confdir/toml/parse.js';

const confetd = toMarkdown(
  await confetdManual(),
  'packaging/manuals/confetd.ts',
  'See also [conf.d](conf.d.md), [backends](backends.md), and the differences from [etcd](compatibility/etcd.md) and [confd](compatibility/confd.md). A flag is shown with its default.',
);
const confetctl = toMarkdown(
  await confetctlManual(),
  'packaging/manuals/confetctl.ts',
  'See also the [exit codes](exit-codes.md), and the [differences from etcdctl](compatibility/etcd.md). A flag is shown with its default.',
);

test.each([
  ['confetd', confetd],
  ['confetctl', confetctl],
])('docs/reference/%s.md is up to date', async (name, page) => {
  await expect(page).toMatchFileSnapshot(`../../../../docs/reference/${name}.md`);
});

test('the page of confetd names every flag, also the hidden ones', () => {
  const missing = Object.keys(DAEMON_FLAGS).filter((name) => !new RegExp(`--${name}[=\`]`).test(confetd));
  expect(missing).toEqual([]);
});

test('the page of confetctl names every flag of a command under that command', async () => {
  for (const [name, entry] of Object.entries(COMMANDS)) {
    const text = confetctl.split(/^### /m).find((part) => new RegExp(`^${name}\\s`).test(part));
    expect(text, name).toBeDefined();
    if (name === 'compact') continue;
    for (const flag of Object.keys((await entry.load()).flags)) expect(text, name).toContain(`--${flag}`);
  }
});

function readExecSection(text: string) {
  return execSettings({ path: 'confd.toml', text, table: parseToml(text).table ?? {}, entries: {}, warnings: [] }, undefined);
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
