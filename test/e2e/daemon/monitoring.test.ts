import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { perSecond, readUsage } from '../../../bench/footprint/usage.ts';
import { issue } from '../../support/certificates.ts';
import { Child, run } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { exportedProblems, type Metrics, samplesOf, scrape } from '../../support/metrics.ts';
import { peer } from '../../support/peers.ts';
import { RULES, startPrometheus } from '../../support/prometheus.ts';

interface Group {
  readonly rules: readonly { readonly expr: string }[];
}

/** A rule group in a response of the Prometheus API. */
interface RuleGroup {
  readonly rules: readonly { readonly health: string }[];
}

interface Series {
  readonly metric: Readonly<Record<string, string>>;
}

const DASHBOARD = 'packaging/grafana-dashboard.json';

/** A query of a panel in the dashboard's JSON. */
interface Target {
  readonly expr: string;
  readonly legendFormat?: string;
}

interface Panel {
  readonly targets?: readonly Target[];
  readonly transformations?: readonly {
    readonly options: { readonly include?: { readonly names: string[] } };
  }[];
}

interface DashboardQuery {
  readonly query: string;
  /** The labels that a menu, a legend or a table shows. */
  readonly labels: readonly string[];
}

/** The queries of the dashboard's menus and panels, for all hosts of the job that the page configures. */
function dashboardQueries(): readonly DashboardQuery[] {
  const { panels, templating } = JSON.parse(readFileSync(DASHBOARD, 'utf8'));
  const toQuery = ({ expr, legendFormat = '' }: Target, columns: readonly string[] = []): DashboardQuery => ({
    query: expr
      .replaceAll(/\$__(rate_)?interval/g, '1m')
      .replaceAll('$job', 'confetd')
      .replaceAll('$instance', '.*'),
    labels: [...columns, ...[...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = '']) => label)],
  });
  return [
    ...templating.list.flatMap(({ query }: { readonly query: string }) => {
      const [, expr, label = ''] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? [];
      return expr === undefined ? [] : [toQuery({ expr }, [label])];
    }),
    ...panels.flatMap(({ targets = [], transformations = [] }: Panel) => {
      const columns = transformations.flatMap(({ options }) => options.include?.names ?? []);
      return targets.map((target) => toQuery(target, columns));
    }),
  ];
}

test("the changelog's replacement of ConfetdConfigError covers errors in conf.d and in templates", async () => {
  const row = /^\| `ConfetdConfigError` .*reason=~?"(.+)"/m.exec(readFileSync('CHANGELOG.md', 'utf8'));
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/broken.toml': 'x = [',
    'conf.d/valid.toml': '[template]\nsrc = "broken.hbs"\ndest = "out"\n',
    'templates/broken.hbs': '{{#if',
  });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await eventually(async () => {
    const problems = samplesOf(await scrape(daemon.endpoint), 'confetd_problem');
    const reasons = row?.[1]?.split('\\|') ?? [];
    expect(problems.filter(({ labels: { reason = '' } }) => reasons.includes(reason))).toHaveLength(2);
  });
});

describe.skipIf(peer('promtool') === undefined)('the Prometheus alerting rules', () => {
  test.each([
    ['check', RULES],
    ['test', 'test/support/fixtures/alerts.yml'],
  ])('pass promtool %s rules', async (command, file) => {
    const { code, stdout, stderr } = await run(peer('promtool') ?? '', [command, 'rules', file], {
      timeoutMs: 100_000,
    });
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' });
  });

  test('fire for each file with a problem, after thousands of resources that have failed', async () => {
    const many = 2_010;
    const cwd = scratch();
    const resource = (src: string, dest: string, rest = '') =>
      `[[template]]\nsrc = "${src}.tmpl"\ndest = "out/${dest}"\n${rest}\n`;
    const forEach = (name: string) => resource(name, `${name}-{{name}}`, `for_each = "/${name}/*"`);
    const numbers = Array.from({ length: many }, (_, at) => at);
    writeFiles(cwd, {
      'out/.keep': '',
      'templates/good.tmpl': 'good',
      'templates/bad.tmpl': '{{getv "/missing"}}',
      'templates/cert.tmpl': '{{getv (getenv "CONFETD_ITEM")}}',
      'templates/list.tmpl':
        '{{range validGets (printf "%s/*" (getenv "CONFETD_ITEM")) "port"}}{{.Value}}{{end}}',
      'conf.d/a.toml': numbers.map((at) => resource('bad', `bad-${at}`)).join(''),
      'conf.d/b.toml': ['bad', 'cert', 'list'].map(forEach).join('') + resource('good', 'plain-good'),
    });
    const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const keys = {
      '/bad/item': 'x',
      '/cert/expiring': (await issue('a', { validToMs: Date.now() + 7 * 86_400_000 })).crt,
      '/cert/good': (await issue('b')).crt,
      '/list/invalid/a': 'eighty',
      '/list/good/a': '80',
    };
    for (const [key, value] of Object.entries(keys))
      expect(await daemon.confetctl('put', '--', key, value)).toMatchObject({ code: 0 });
    const metrics = await eventually(
      async () => {
        const now = await scrape(daemon.endpoint);
        const counts = samplesOf(now, 'confetd_render_resources').map(({ labels, value }) => [
          labels.state,
          value,
        ]);
        expect(Object.fromEntries(counts)).toMatchObject({ failed: many + 1, up_to_date: 5 });
        return now;
      },
      { timeoutMs: 60_000, what: () => daemon.process.output.slice(-2_000) },
    );
    const listed = samplesOf(metrics, 'confetd_render_resource_ready').map(({ labels }) => labels.dest);
    expect(listed.filter((dest) => dest?.endsWith('-good'))).toEqual([]);

    const rules = readFileSync(RULES, 'utf8');
    const series = metrics.samples
      .filter(({ name }) => /^confetd_(problem|render_)/.test(name) && rules.includes(name))
      .map(({ name, labels, value }) => ({
        series: `${name}{${Object.entries(labels)
          .map(([label, text]) => `${label}="${text}"`)
          .join()}}`,
        // For promtool, the time begins at 0.
        values: `${name.endsWith('_timestamp_seconds') ? Math.round(value - Date.now() / 1000) : value}x2`,
      }));
    // The list names 20 of the failed files. One more warning is for `(others)`.
    const alerts = {
      ConfetdCritical: 1,
      ConfetdWarning: 21,
      ConfetdFileCertificateExpires: 1,
      ConfetdFileNotReady: many + 1 - 20,
    };
    const firing = {
      expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: '1h',
      exp_samples: Object.entries(alerts).map(([name, value]) => ({
        labels: `{alertname="${name}"}`,
        value,
      })),
    };
    writeFiles(cwd, {
      'alerts.yml': rules,
      'test.yml': JSON.stringify({
        rule_files: ['alerts.yml'],
        evaluation_interval: '1h',
        tests: [{ interval: '1h', input_series: series, promql_expr_test: [firing] }],
      }),
    });
    const { code, stdout, stderr } = await run(
      peer('promtool') ?? '',
      ['test', 'rules', join(cwd, 'test.yml')],
      {
        timeoutMs: 100_000,
      },
    );
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' });
  }, 120_000);
});

test.skipIf(process.platform !== 'linux')('a daemon stays idle after a scrape', async () => {
  const daemon = await Daemon.start();
  onTestFinished(async () => {
    await daemon.stop();
  });
  await scrape(daemon.endpoint);
  await eventually(async () => {
    const before = readUsage([daemon.process.pid]);
    await setTimeout(1_000);
    expect(perSecond(before, readUsage([daemon.process.pid]), 'wakeUps')).toBeLessThan(10);
  });
});

describe('a daemon with failing resources', () => {
  let daemon: Daemon;
  let metrics: Metrics;
  let service: Child;
  beforeAll(async () => {
    const directory = scratch();
    service = new Child('sleep', ['600']);
    const resource = (name: string, rest: string) =>
      `[template]\nsrc = "a.tmpl"\ndest = "${directory}/${name}.out"\n${rest}\n`;
    writeFiles(directory, {
      'snapshots/.keep': '',
      'templates/a.tmpl': (await issue('site')).crt,
      'conf.d/reload.toml': resource('reload', 'reload_cmd = "false"'),
      'conf.d/service.toml': resource('service', 'service = "refuses"'),
      'conf.d/broken.toml': resource('broken', 'chek_cmd = "true"'),
      'conf.d/hook.toml': '[[hook]]\ncommand = "false"\n',
      'services/refuses.toml': `programs = ["sleep"]
reload_cmd = "false"
proof = { exit = true }
[settings]
pid_file = "${directory}/pid"
`,
      pid: `${service.pid}\n`,
    });
    daemon = await Daemon.start({
      cwd: directory,
      args: [
        ...['--confdir', directory, '--snapshot-dir', join(directory, 'snapshots'), '--snapshot-every', '1s'],
        ...['--auto-tls', '--listen-client-http-urls', `https://127.0.0.1:${await claimPort()}`],
      ],
    });
    const deadListSync = JSON.stringify({ by: 'ci@lb1', prefix: '/web/', prunes: true });
    await daemon.confetctl('put', '/_confetd/followers/web/followed', deadListSync);
    metrics = await eventually(
      async () => {
        const now = await scrape(daemon.endpoint);
        expect(samplesOf(now, 'confetd_render_resource_failed_reloads_total').length).toBe(2);
        expect(samplesOf(now, 'confetd_render_resource_certificate_expiry_timestamp_seconds')).not.toEqual(
          [],
        );
        expect(samplesOf(now, 'confetd_snapshot_last_success_timestamp_seconds')[0]?.value).toBeGreaterThan(
          0,
        );
        expect(samplesOf(now, 'confetd_problem')).not.toEqual([]);
        return now;
      },
      { timeoutMs: 60_000, what: () => daemon.process.output },
    );
  });
  afterAll(async () => {
    await service.end('SIGKILL');
    await daemon?.stop();
  });

  test('exports every metric that the rules use', () => {
    const { groups } = parse(readFileSync(RULES, 'utf8'));
    const expressions: string[] = groups.flatMap(({ rules }: Group) => rules.map(({ expr }) => expr));
    const names = new Set(expressions.flatMap((expr) => expr.match(/\b(?:confetd|etcd|process)_\w+/g) ?? []));
    expect(names.size).toBeGreaterThan(2);
    expect([...names].filter((name) => samplesOf(metrics, name).length === 0)).toEqual([]);
  });

  test('reports which resource has which problem', async () => {
    await eventually(
      async () => {
        const now = await scrape(daemon.endpoint);
        const values = (name: string) =>
          Object.fromEntries(samplesOf(now, name).map(({ labels, value }) => [labels.resource, value]));
        expect(values('confetd_render_resource_ready')).toEqual({ reload: 0, service: 0 });
        expect(await exportedProblems(daemon.endpoint)).toEqual([
          'critical ListSyncGone /web/',
          `critical ReloadFailed ${daemon.cwd}/reload.out`,
          `critical ServiceRejected ${daemon.cwd}/service.out`,
          'warning ConfigInvalid',
        ]);
      },
      { timeoutMs: 60_000, what: () => daemon.process.output },
    );
    const [expiry] = samplesOf(metrics, 'confetd_certificate_expiry_timestamp_seconds');
    expect(expiry?.labels).toEqual({ flag: '--cert-file' });
    expect((expiry?.value ?? 0) * 1000).toBeGreaterThan(Date.now());
  });

  test.skipIf(peer('prometheus') === undefined)(
    'provides all series for the alerts and the dashboard, with Prometheus configured as in docs/how-to/troubleshoot.md',
    async () => {
      const prometheus = await startPrometheus([daemon.endpoint]);
      const queries = dashboardQueries();
      expect(queries.length).toBeGreaterThan(20);
      await eventually(
        async () => {
          await daemon.confetctl('put', '/a', 'b');
          const missing = queries.map(async ({ query, labels }) => {
            const { result } = await prometheus.get<{ readonly result: readonly Series[] }>('query', {
              query,
            });
            const isShown = result.every(({ metric }) =>
              labels.every((label) => metric[label] !== undefined),
            );
            return result.length > 0 && isShown ? [] : [query];
          });
          expect((await Promise.all(missing)).flat()).toEqual([]);
          const { groups } = await prometheus.get<{ readonly groups: readonly RuleGroup[] }>('rules');
          const health = groups.flatMap(({ rules }) => rules.map((rule) => rule.health));
          expect(new Set(health)).toEqual(new Set(['ok']));
        },
        { timeoutMs: 90_000, what: () => prometheus.process.output },
      );
      await prometheus.process.end('SIGTERM');
    },
  );
});
