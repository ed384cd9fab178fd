import type { Bench } from '../../runner.js';
import { confetdAndConfd } from '../programs.js';
import { nameAndVersion } from '../services.js';
import {
  HAPROXY_SLIPS,
  NGINX_SLIPS,
  type ServiceSlip,
  type Step,
  type Tool,
  VARIABLE_SLIPS,
} from './list.js';
import { notice, type Outcome } from './outcome.js';
import { tryServiceSlip } from './service-slips.js';
import { HAPROXY_SITE, NGINX_SITE, type Site } from './sites.js';
import { outcomesTable, type Row, totalsTable } from './table.js';
import { tryVariableSlip } from './variable-slips.js';

const CONTROL = 'control: no slip';
const ADD_COMMENT = [/^/, '# The shop.\n'] as const;
const CORRECT_EDITS: readonly Step[] = [
  { edit: 'template', confetd: ADD_COMMENT, confd: ADD_COMMENT },
  { edit: 'resource', confetd: ADD_COMMENT, confd: ADD_COMMENT },
];

/** A service or a program, with its control and its slips. */
interface Subject {
  readonly title: string;
  readonly trials: readonly { readonly name: string; readonly run: (tool: Tool) => Promise<Outcome> }[];
}

/** The control ends with `move`, which harms the clients unless the change arrives. */
function serviceSubject(site: Site, list: readonly ServiceSlip[], move: readonly Step[]): Subject {
  return {
    title: nameAndVersion(site.kind),
    trials: [{ name: CONTROL, steps: [...CORRECT_EDITS, ...move] }, ...list].map(({ name, steps }) => ({
      name,
      run: (tool) => tryServiceSlip(tool, site, steps),
    })),
  };
}

function subjects(): readonly Subject[] {
  return [
    serviceSubject(NGINX_SITE, NGINX_SLIPS, [
      { command: 'put /shop/servers/a 127.0.1.3:$PORT' },
      { command: 'del /shop/servers/b' },
      { stopServer: '127.0.1.1' },
      { stopServer: '127.0.1.2' },
    ]),
    serviceSubject(HAPROXY_SITE, HAPROXY_SLIPS, [
      { command: 'put /api/a 127.0.2.2:$PORT' },
      { stopServer: '127.0.2.1' },
    ]),
    {
      title: 'a starting program',
      trials: [{ name: CONTROL, variables: {} }, ...VARIABLE_SLIPS].map(({ name, variables }) => ({
        name,
        run: (tool) => tryVariableSlip(tool, variables),
      })),
    },
  ];
}

/** Makes each slip with confetd and with confd. If a trial can't be made, there is no table: its totals would mislead. */
export async function slips(bench: Bench): Promise<void> {
  const [, { name: confdName }] = confetdAndConfd();
  const results = new Map<string, Row[]>();
  for (const { title, trials } of subjects()) {
    const rows: Row[] = [];
    for (const { name, run } of bench.quick ? trials.slice(0, 2) : trials) {
      if (!bench.wants({ name: `${title}, ${name}` })) continue;
      process.stderr.write(`${title}, ${name}\n`);
      const [confetd, confd] = await Promise.all([run('confetd'), run('confd')]);
      const isControl = name === CONTROL;
      if (isControl && [confetd, confd].some((outcome) => (outcome.harm ?? notice(outcome)) !== undefined))
        throw new Error(`${title}: the control has failed: ${JSON.stringify({ confetd, confd })}`);
      rows.push({ name, isControl, confetd, confd });
    }
    if (rows.length > 0) results.set(title, rows);
  }
  if (results.size > 0) bench.report.addTable(totalsTable([...results.values()].flat(), confdName));
  for (const [title, rows] of results) bench.report.addTable(outcomesTable(title, rows, confdName));
}
