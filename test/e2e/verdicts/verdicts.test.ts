// Records in verdicts.md what each surface says for each reason. Asking about all cases takes over a minute, so that needs
// TEST_NIGHTLY=1. Otherwise a sample is checked. After an intended change, run this test with TEST_NIGHTLY=1 and
// --update. For a new case, --update is enough.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Run } from '../../support/confetctl.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { type Asker, CASES, type Case } from './cases.ts';
import { Balancer, Host, oneShot } from './host.ts';
import { ALL_CODES, intercept, type Planted } from './internals.ts';

const INTRODUCTION = `# What each surface says for each reason
\`verdicts.test.ts\` writes this record. The host has one file, whose service is a load balancer.

- **gauge** is the severity in \`confetd_problem\`, and **ready** the status of \`/readyz/render\`.
- The other columns have exit codes. Of two, the second is that with \`--strict\`, or for **status**, with \`--local\`.
- **change** is \`put --wait\`, and **drain** is \`put --drain\`, of a key that the file and the hook read.
- \`-\` means that the reason doesn't reach the surface, or only makes it wait longer.
`;
const COLUMNS = ['gauge', 'ready', 'status', 'wait', 'change', 'drain', 'wait --drain', 'one-shot'];

let planted: Planted = {};
let service = new Balancer();
beforeAll(() =>
  intercept(
    () => planted,
    () => service,
  ),
);
afterAll(() => vi.restoreAllMocks());

test('every reason has a case', () => {
  const covered = new Set(Object.values(CASES).flatMap((cases) => cases.map(({ code }) => code)));
  expect(ALL_CODES.filter((code) => !covered.has(code))).toEqual([]);
});

test('each surface says what the record has', async () => {
  const rows = NIGHTLY ? new Map<Case, readonly string[]>() : rowsOutsideSample();
  const cases = Object.values(CASES)
    .flat()
    .filter((one) => !rows.has(one));
  const sharing = cases.filter(({ setup }) => setup === undefined);
  for (const group of [sharing, ...cases.filter(({ setup }) => setup !== undefined).map((one) => [one])]) {
    planted = {};
    service = new Balancer();
    const host = await Host.start(group[0]?.setup ?? {});
    try {
      await host.change(['--wait']);
      for (const one of group) rows.set(one, await ask(host, one));
    } finally {
      await host.daemon.stop();
    }
  }
  const sections = Object.entries(CASES).map(
    ([title, some]) =>
      `## ${title}\n${formatTable(some.map((one) => [nameOf(one), ...(rows.get(one) ?? [])]))}`,
  );
  await expect([INTRODUCTION, ...sections].join('\n')).toMatchFileSnapshot('verdicts.md');
}, 600_000);

/** The recorded cells of the cases that need a daemon of their own, or have the same cells as a case in the sample. */
function rowsOutsideSample(): Map<Case, readonly string[]> {
  const sections = readFileSync(join(import.meta.dirname, 'verdicts.md'), 'utf8').split('\n## ');
  const seen = new Set<string>();
  const rows = new Map<Case, readonly string[]>();
  for (const [title, cases] of Object.entries(CASES)) {
    const lines = sections.find((section) => section.startsWith(`${title}\n`))?.split('\n') ?? [];
    const recorded = lines.map((line) => line.split(/ *\| */).slice(1, -1));
    for (const one of cases) {
      const [, ...cells] = recorded.find(([name]) => name === nameOf(one)) ?? [];
      if (cells.length > 0 && (one.setup !== undefined || seen.has(cells.join()))) rows.set(one, cells);
      else seen.add(cells.join());
    }
  }
  return rows;
}

/** Returns the cells of a case. */
async function ask(host: Host, one: Case): Promise<readonly string[]> {
  const { code, setup = {}, value, skips = [] } = one;
  planted = one.planted ?? {};
  one.service?.(service);
  await one.cause?.(host);
  let changes = 0;
  const both = async (question: Asker, run: (flags: string[]) => Promise<Run | number>): Promise<string> => {
    if (skips.includes(question)) return '-';
    const results = [await run([]), await run(['--strict'])];
    return results.map((result) => (typeof result === 'number' ? result : result.exitCode)).join(' ');
  };
  const nextValue = (): string | undefined => {
    one.beforeEachChange?.(host);
    return value?.(++changes);
  };
  // The columns are about the wait. Without this flag, a change that breaks the file is refused before it is stored.
  const force = '--check=false';
  const drain = await both('drain', (flags) => host.drain([force, ...flags], nextValue()));
  const change = await both('change', (flags) => host.change(['--wait', force, ...flags], nextValue()));
  const wait = await both('wait', (flags) => host.confetctl('wait', ...flags));
  const awaitDrain = await both('wait', (flags) => host.awaitDrain(flags));
  if (!one.isNotInStatus)
    await expect
      .poll(async () => (await host.confetctl('status', '-w', 'json')).stdout, { message: nameOf(one) })
      .toContain(code);
  const status = await Promise.all([host.confetctl('status'), host.confetctl('status', '--local')]);
  const metrics = await (await host.get('/metrics')).text();
  const [, gauge = 'no'] =
    new RegExp(`^confetd_problem{reason="${code || '\\w+'}",severity="(\\w*)"`, 'm').exec(metrics) ?? [];
  const ready = await host.get('/readyz/render');
  await ready.arrayBuffer();
  const once = await both('one-shot', (flags) => oneShot(setup, flags, value?.(0)));
  return [
    gauge,
    `${ready.status}`,
    status.map(({ exitCode }) => exitCode).join(' '),
    wait,
    change,
    drain,
    awaitDrain,
    once,
  ];
}

function nameOf({ code, variant }: Case): string {
  return [code, variant].filter(Boolean).join(', ') || 'none';
}

function formatTable(rows: readonly (readonly string[])[]): string {
  const header = ['reason', ...COLUMNS];
  const widths = header.map((title, column) =>
    column === 0 ? 44 : Math.max(title.length, column === 1 ? 8 : 0),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |\n`;
  return [header, widths.map((width) => '-'.repeat(width)), ...rows].map(line).join('');
}
