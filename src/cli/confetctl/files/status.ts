import { resolve } from 'node:path';
import { codeOf, messageOf } from '../../../lib/index.js';
import type { GoJson } from '../../../lib/text/index.js';
import type { CommandStatus, RenderStatusResponse, ResourceStatus } from '../../../proto/generated/render.js';
import { EXIT, ExitError, failure } from '../../exit-error.js';
import type { Columns } from '../../output/columns.js';
import { jsonLine, snakeCase } from '../../output/json-line.js';
import { listTable } from '../../output/table.js';
import { goQuote } from '../../output/text.js';
import { abbreviateList } from '../../progress.js';
import { command, type Invocation } from '../command.js';
import { askRenderer, NO_RENDERER } from './dest.js';
import { shownPath } from './renderer.js';
import { ASCII, isUnicode, type Marks, SIGNS, statusText, withoutStatus } from './status-text.js';
import { ago, commandJson, instant, oneLine, serviceJson, sourceLine, timeJson } from './words.js';

export const renderStatus = command({
  synopsis: '[DEST…]',
  description:
    'Shows whether each file, or each DEST, is in sync with the keys, and if not, why, on every host in --endpoints. DEST\n' +
    'is the path of a file, or the name of its resource. -w table shows more columns.',
  async run(invocation) {
    const { env, clock, isTerminal } = invocation.ports;
    const marks = isTerminal && isUnicode(env) ? SIGNS : ASCII;
    const format = formatOf(invocation.globals['write-out'], marks);
    const { endpoints } = invocation.globals;
    if (endpoints.length > 1) {
      const hosts = await Promise.all(endpoints.map((endpoint) => askHost(invocation, endpoint)));
      const isJson = invocation.globals['write-out'] === 'json';
      await invocation.print(isJson ? hostsJson(hosts) : hostsText(hosts, format, clock.wallMs()));
      if (hosts.some(({ failed }) => failed)) throw failure();
      return;
    }
    const client = await invocation.client();
    const response = filesIn(invocation, await askRenderer(client.renderStatus()));
    await invocation.print(format(response, clock.wallMs()));
  },
});

/** The status of the files that the command names; of all if it names none. */
function filesIn({ args }: Invocation, response: RenderStatusResponse): RenderStatusResponse {
  if (args.length === 0) return response;
  const named = args.map((name) => {
    const found = response.resources.filter((one) => one.dest === resolve(name) || one.name === name);
    if (found.length > 0) return found;
    const there = abbreviateList(response.resources.map(({ dest }) => shownPath(dest)));
    const known = there === '' ? ': conf.d declares none' : `; there are: ${there}`;
    throw failure(`no resource has dest ${name}${known}`);
  });
  return { ...response, resources: [...new Set(named.flat())] };
}

/** One of several hosts. */
interface Host {
  readonly endpoint: string;
  readonly response?: RenderStatusResponse;
  /** Why there is no response. */
  readonly error?: string;
  /** A host that renders nothing has not failed. */
  readonly failed: boolean;
}

async function askHost(invocation: Invocation, endpoint: string): Promise<Host> {
  const client = await invocation.clientOf([endpoint]);
  try {
    return { endpoint, response: filesIn(invocation, await client.renderStatus()), failed: false };
  } catch (error) {
    const failed = codeOf(error) !== 'unimplemented';
    return { endpoint, error: failed ? messageOf(error) : NO_RENDERER, failed };
  }
}

function hostsText(hosts: readonly Host[], format: Format, nowMs: number): string {
  return hosts
    .map(({ endpoint, response, error }) => {
      return `${endpoint}\n${response === undefined ? `${error}\n` : format(response, nowMs)}`;
    })
    .join('\n');
}

function hostsJson(hosts: readonly Host[]): string {
  const list = hosts.map(({ endpoint, response, error }) => ({
    endpoint,
    ...(response === undefined ? { error: error ?? '' } : statusJson(response)),
  }));
  return jsonLine(list);
}

type Format = (response: RenderStatusResponse, nowMs: number) => string;

function formatOf(name: string, marks: Marks): Format {
  switch (name) {
    case 'simple':
      return (response, nowMs) => statusText(response, nowMs, marks);
    case 'table':
      return asTable;
    case 'json':
      return (response) => jsonLine(statusJson(response));
    case 'fields':
      return asFields;
    default:
      throw new ExitError(EXIT.badFeature, 'unsupported output format');
  }
}

const columns = (nowMs: number): Columns<ResourceStatus> => ({
  resource: ({ name }) => name,
  dest: ({ dest }) => dest,
  state: ({ state }) => state,
  applied: ({ appliedRevision }) => String(appliedRevision),
  wanted: ({ wantedRevision }) => String(wantedRevision),
  'last check': ({ check }) => outcome(check, nowMs),
  'last reload': ({ reload }) => outcome(reload, nowMs),
  'last error': ({ lastError }) => oneLine(lastError),
  pending: ({ pending }) => pending,
});

const asTable: Format = (response, nowMs) => {
  const { resources, configErrors, warnings, registrations } = response;
  const none = withoutStatus(response);
  return [
    `${sourceLine(response, nowMs)}\n`,
    resources.length === 0 ? '' : listTable(columns(nowMs), resources, 'left'),
    ...(none === '' ? [] : [`${none}\n`]),
    ...resources.flatMap(({ warning }) => (warning === '' ? [] : [`warning: ${warning}\n`])),
    ...registrations.map(({ key, text }) => `registration ${key}: ${text}\n`),
    ...configErrors.map((error) => `config error: ${error}\n`),
    ...warnings.map((warning) => `warning: ${warning}\n`),
  ].join('');
};

function statusJson(response: RenderStatusResponse): { readonly [name: string]: GoJson } {
  return {
    ...snakeCase(response, 'source', 'sourceRevision'),
    source_seen: timeJson(response.sourceRevisionAt),
    source_state: response.sourceState,
    source_since: timeJson(response.sourceSince),
    ...snakeCase(response, 'sourceWhere', 'sourceError', 'configErrors', 'warnings'),
    registrations: response.registrations.map((each) => snakeCase(each, 'key', 'state', 'text')),
    resources: response.resources.map((resource) => ({
      ...snakeCase(resource, 'name', 'src', 'dest', 'state', 'appliedRevision', 'wantedRevision'),
      check: commandJson(resource.check),
      reload: commandJson(resource.reload),
      service: serviceJson(resource.service),
      ...snakeCase(resource, 'lastError', 'pending', 'renders', 'swaps', 'drifts'),
      ...snakeCase(resource, 'reloads', 'failedReloads'),
      swapped: timeJson(resource.swappedAt),
      failures: resource.failures,
      succeeded: timeJson(resource.succeededAt),
      ...snakeCase(resource, 'renderMs', 'warning'),
    })),
  };
}

const asFields: Format = (response, nowMs) => {
  const field = (name: string, value: string | number): string => `"${name}" : ${value}\n`;
  const resources = response.resources.map((resource) =>
    [
      field('Resource', goQuote(resource.name)),
      field('Src', goQuote(resource.src)),
      field('Dest', goQuote(resource.dest)),
      field('State', goQuote(resource.state)),
      field('AppliedRevision', resource.appliedRevision),
      field('WantedRevision', resource.wantedRevision),
      field('LastCheck', goQuote(outcome(resource.check, nowMs))),
      field('LastReload', goQuote(outcome(resource.reload, nowMs))),
      field('LastError', goQuote(resource.lastError)),
      field('Pending', goQuote(resource.pending)),
      field('Renders', resource.renders),
      field('Swaps', resource.swaps),
      field('Drifts', resource.drifts),
      field('Reloads', resource.reloads),
      field('FailedReloads', resource.failedReloads),
      field('Warning', goQuote(resource.warning)),
      '\n',
    ].join(''),
  );
  return [
    field('Source', goQuote(response.source)),
    field('SourceRevision', response.sourceRevision),
    field('SourceSeen', goQuote(instantOrDash(response.sourceRevisionAt))),
    field('SourceState', goQuote(response.sourceState)),
    field('SourceSince', goQuote(instantOrDash(response.sourceSince))),
    field('SourceWhere', goQuote(response.sourceWhere)),
    field('SourceError', goQuote(response.sourceError)),
    ...response.configErrors.map((error) => field('ConfigError', goQuote(error))),
    ...response.warnings.map((warning) => field('Warning', goQuote(warning))),
    ...response.registrations.map(({ key, text }) => field('Registration', goQuote(`${key}: ${text}`))),
    '\n',
    ...resources,
  ].join('');
};

/** Describes the last run, such as `exit 0, 12s ago`; `-` if the command has never run. */
function outcome(status: CommandStatus | undefined, nowMs: number): string {
  if (status === undefined || status.at === 0) return '-';
  return `${status.outcome}, ${ago(status.at, nowMs)} ago`;
}

function instantOrDash(unixMs: number): string {
  return unixMs === 0 ? '-' : instant(unixMs);
}
