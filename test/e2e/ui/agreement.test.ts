/** The page and `confetctl status` tell the same, on two store proxies of etcd, to root and to a user with one path. */

import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { peer } from '../../support/peers.ts';
import { CHROMIUM, LONG_TIMEOUT_FLAGS, openSignedIn, useBrowser } from './browser.ts';

useBrowser();

const TIMEOUT_MS = 60_000;
const NAMES = ['a', 'b'] as const;
const SECRET = 'odd-secret';

interface Entry {
  readonly state?: string;
  readonly reason: { readonly code: string };
}

interface StatusJson {
  readonly hosts: readonly {
    readonly name: string;
    readonly details: Readonly<Record<'files' | 'hooks' | 'warnings', readonly Entry[]>>;
  }[];
}

/** The checks and the hooks reject a value that begins with `odd`. Only the user's own file is below /shop. */
function createConfdir(): string {
  const directory = scratch();
  const check = `check_cmd = "! grep odd '{{.src}}'"`;
  const resource = (name: string, more = '') => ({
    [`templates/${name}.hbs`]: `{{getv "/${name}/value"}}\n`,
    [`conf.d/${name}.toml`]: `[template]\nsrc = "${name}.hbs"\ndest = "${directory}/${name}.conf"\nkeys = ["/${name}"]\n${more}\n`,
  });
  writeFiles(directory, {
    ...resource('shop', check),
    ...resource('bank', check),
    'templates/bank.hbs': '{{getv "/bank/first"}} {{getv "/bank/value"}}\n',
    ...resource('news'),
    ...resource('motd', 'on_drift = "report"'),
    ...resource('flags'),
    'conf.d/mail.toml': '[[hook]]\nkeys = ["/mail"]\ncommand = "exit 3"\noptional = true\n',
  });
  return directory;
}

/** Such as `a CheckFailed`, for each host that a card names. */
async function shownProblems(page: Page): Promise<readonly string[]> {
  const cards = await page.getByRole('article').evaluateAll((all) =>
    all.map((card) => ({
      title: card.querySelector('h2')?.textContent ?? '',
      code: card.querySelector('.labels code')?.textContent,
    })),
  );
  const pairs = cards.flatMap(({ title, code }) =>
    (/ on (a and b|a|b)\b/.exec(title)?.[1]?.split(' and ') ?? []).map((host) => `${host} ${code}`),
  );
  return [...new Set(pairs)].sort();
}

describe.skipIf(CHROMIUM === undefined || peer('etcd') === undefined)('two hosts in front of etcd', () => {
  const directories = { a: createConfdir(), b: createConfdir() };
  let cluster: EtcdCluster;
  let hosts: readonly Daemon[] = [];
  let serving: Daemon;
  const ctl = (user: string, line: string) =>
    serving.confetctl(...LONG_TIMEOUT_FLAGS, '--user', `${user}:secret`, ...line.split(' '));

  beforeAll(async () => {
    cluster = await EtcdCluster.start(1);
    for (const line of [
      ...['shop', 'bank', 'news', 'motd', 'flags'].map((name) => `put /${name}/value 1`),
      'put /bank/first 1',
      ...['user add root:secret', 'user grant-role root root', 'user add shop:secret'],
      ...['role add shop --deploy /shop/', 'user grant-role shop shop', 'auth enable'],
    ]) {
      const args = ['--endpoints', cluster.endpoints.join(), ...LONG_TIMEOUT_FLAGS, ...line.split(' ')];
      expect(await confetctl(args)).toMatchObject({ exitCode: 0 });
    }
    const flags = [...cluster.proxyFlags, '--username', 'root', '--password', 'secret'];
    hosts = await Promise.all(
      NAMES.map((name) => Daemon.start({ args: [...flags, '--name', name, '--confdir', directories[name]] })),
    );
    [serving] = hosts as [Daemon];
    await eventually(async () => expect((await ctl('root', 'status')).stdout).toContain('2 up to date'), {
      timeoutMs: TIMEOUT_MS,
    });
    writeFiles(directories.b, { 'motd.conf': 'by hand\n' });
    for (const line of [
      ...['put /shop/value odd', `put /bank/value ${SECRET}`, 'del /news/value', 'put /mail/to x'],
      ...['pause flags --hosts b', 'put /motd/other 1'],
    ])
      expect(await ctl('root', line)).toMatchObject({ code: 0 });
  }, 180_000);
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.stop()));
    await cluster?.stop();
  });

  /** Waits until the cards have the hosts and reasons of the user's `status`, among which are the `expected` ones. */
  const expectAgreement = (page: Page, user: string, expected: readonly string[]) =>
    eventually(
      async () => {
        const { code, stdout } = await ctl(user, 'status -w json');
        const reported = (JSON.parse(stdout) as StatusJson).hosts.flatMap(({ name, details }) =>
          [...details.files, ...details.hooks, ...details.warnings].map(
            ({ reason }) => `${name} ${reason.code}`,
          ),
        );
        expect(reported).toEqual(expect.arrayContaining([...expected]));
        const shown = (await shownProblems(page)).filter((pair) => !pair.endsWith('undefined'));
        expect(shown).toEqual([...new Set(reported)].sort());
        expect(code).toBe(1);
        expect(await page.getByText(/^2 hosts: /).innerText()).toBe('2 hosts: 2 failed.');
      },
      { timeoutMs: TIMEOUT_MS },
    );

  /** The numbers of the legend, and those of the grid's cells. */
  const expectCounts = async (page: Page) => {
    const legend = await page.locator('.legend .badge').allInnerTexts();
    const cells = await page
      .locator('.grid tbody td .badge')
      .evaluateAll((all) => all.map((one) => one.className));
    const counted = legend.map((text) => {
      const state = text.trim().replace(/^\d+ /, '');
      return `${cells.filter((names) => names.includes(state.replaceAll(' ', '_'))).length} ${state}`;
    });
    expect(legend.map((text) => text.trim())).toEqual(counted);
  };

  test('root sees every problem, and whether a retry has worked', { timeout: 180_000 }, async () => {
    await using opened = await openSignedIn(serving, 'root', 'secret');
    const { page } = opened;
    await expectAgreement(page, 'root', [
      ...NAMES.flatMap((name) => [`${name} CheckFailed`, `${name} TemplateFailed`, `${name} HookFailed`]),
      ...['b Modified', 'b Paused'],
    ]);
    await expectCounts(page);
    await page.getByRole('row', { name: /\/mail\/to.*hook mail#1 has failed/ }).waitFor();
    // A change that has reached the file is not blamed for the failure of a later one.
    const applied = page.getByRole('row', { name: /\/bank\/first/ });
    expect(await applied.getByText(/^bank\.conf on a/).innerText()).toBe('bank.conf on a');
    await page
      .getByRole('article')
      .filter({ hasText: 'mail#1' })
      .getByRole('button', { name: /^Retry/ })
      .click();
    await page.getByText('a and b: failed again: mail#1').waitFor();
  });

  test("a narrow user sees the same states, but no other team's value", { timeout: 180_000 }, async () => {
    await using opened = await openSignedIn(serving, 'shop', 'secret');
    const { page } = opened;
    await expectAgreement(page, 'shop', ['a CheckFailed', 'b CheckFailed', 'b Paused']);
    await expectCounts(page);
    expect(await page.textContent('body')).not.toContain(SECRET);
    expect(await ctl('shop', 'put /shop/value 2')).toMatchObject({ code: 0 });
    const change = page.getByRole('row', { name: /odd → 2.*shop\.conf on a/ });
    await change.getByRole('button', { name: 'Ask' }).click();
    await page.getByText('a and b: applied').waitFor();
  });

  test("without the store, the page doesn't blame its own host", { timeout: 180_000 }, async () => {
    await using opened = await openSignedIn(serving, 'root', 'secret');
    const { page } = opened;
    await page.getByText('Served by').waitFor();
    await cluster.members[0]?.kill();
    await page
      .getByRole('alert')
      .filter({ hasText: /No connection to the store.* answers\./ })
      .waitFor({ timeout: TIMEOUT_MS });
    await page.getByRole('heading', { name: 'No connection to the store' }).waitFor();
    expect(await page.locator('.grid tbody tr', { hasText: /^b/ }).locator('.up_to_date').count()).toBe(0);
  });
});
