import type { Clock } from '../../lib/io/index.ts';
import type { ResourceStatus } from '../../proto/generated/render.ts';
import { type BriefStatus, countFiles, type ResourceCounters, STATES, stateName } from '../../proto/index.ts';
import type { RenderControl } from '../methods/render-control.ts';
import { StatusPoller } from '../methods/render-status.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import { registerHookMetrics } from './hooks.ts';

/**
 * Registers metrics of the renderer and its source (the backend that the keys come from). They are requested from the
 * renderer at each scrape, through the poller that is returned.
 */
export function registerRenderMetrics(registry: Registry, render: RenderControl, clock: Clock): StatusPoller {
  const poller = new StatusPoller(render, clock);
  const gauge = (name: string, help: string, read: (status: BriefStatus) => number): void =>
    registry.gauge({ name, help }, async () => [[read(await poller.get())]]);
  // The key source is `idle` if no resource needs any keys, which counts as connected.
  const connected = ({ sourceState }: BriefStatus): boolean =>
    sourceState === 'connected' || sourceState === 'idle';
  const secondsSince = (unixMs: number): number =>
    unixMs === 0 ? 0 : Math.max(0, (clock.wallMs() - unixMs) / 1000);
  gauge(
    'confetd_render_source_lost_seconds',
    'Time since the renderer lost its source; 0 while connected.',
    (status) => (connected(status) ? 0 : secondsSince(status.sourceSince)),
  );
  gauge('confetd_render_source_revision', 'Latest revision that the renderer has received.', (status) => {
    return status.sourceRevision;
  });
  gauge(
    'confetd_render_source_last_change_seconds',
    'Time since the renderer received its latest revision.',
    (status) => secondsSince(status.sourceRevisionAt),
  );
  registerResourceMetrics(registry, poller);
  registerHookMetrics(registry, poller);
  registerDurations(registry, poller);
  const byState = {
    name: 'confetd_render_resources',
    help: 'Files by state, including those without series of their own.',
    labelNames: ['state'],
  };
  registry.gauge(byState, async () => {
    const status = await poller.get();
    return STATES.map((state) => [countFiles(status, state), { state }]);
  });
  return poller;
}

/** Registers the metrics of the files that the renderer selects. Counters restart with the renderer. */
function registerResourceMetrics(registry: Registry, poller: StatusPoller): void {
  const labelNames = ['resource', 'dest'];
  const labelsOf = ({ name, dest }: ResourceCounters) => ({ resource: name, dest });
  const gauge = (name: string, help: string, read: (file: ResourceStatus) => number): void =>
    registry.gauge({ name: `confetd_render_resource_${name}`, help, labelNames }, async () =>
      (await poller.get()).notableFiles.map((file) => [read(file), labelsOf(file)]),
    );
  const counter = (name: string, help: string, read: (counters: ResourceCounters) => number): void =>
    registry.counter({ name: `confetd_render_resource_${name}_total`, help, labelNames }, async () =>
      ((await poller.get()).counters ?? []).map((counters) => [read(counters), labelsOf(counters)]),
    );
  gauge('ready', '1 if the file is up to date.', ({ status }) =>
    stateName(status) === 'up_to_date' ? 1 : 0,
  );
  gauge(
    'applied_revision',
    'Revision that the file was rendered from.',
    ({ status }) => status?.appliedRevision ?? 0,
  );
  gauge(
    'last_success_timestamp_seconds',
    'When an update last succeeded; 0 if none has since confetd started.',
    ({ succeededAt }) => succeededAt / 1000,
  );
  gauge(
    'last_swap_timestamp_seconds',
    'When the file was last replaced; 0 if it has not been since confetd started.',
    ({ swappedAt }) => swappedAt / 1000,
  );
  const expiry = {
    name: 'confetd_render_resource_certificate_expiry_timestamp_seconds',
    help: 'When the certificate in the file expires. Other files and bundles have no series.',
    labelNames,
  };
  registry.gauge(expiry, async () =>
    (await poller.get()).notableFiles
      .filter(({ certificateExpiresAt }) => certificateExpiresAt !== undefined)
      .map(({ name, dest, certificateExpiresAt = 0 }) => [
        certificateExpiresAt / 1000,
        { resource: name, dest },
      ]),
  );
  counter('renders', 'Renders of the template.', ({ renders }) => renders);
  counter(
    'render_seconds',
    'Time spent rendering the template, including lookups.',
    ({ renderMs }) => renderMs / 1000,
  );
  counter('failures', 'Failures of the template, a command or the disk.', ({ failures }) => failures);
  counter('swaps', 'Replacements of the file.', ({ swaps }) => swaps);
  counter('drifts', 'How often someone else has modified the file.', ({ drifts }) => drifts);
  counter('reloads', 'Successful reloads.', ({ reloads }) => reloads);
  counter('failed_reloads', 'Failed reloads.', ({ failedReloads }) => failedReloads);
}

/** Registers histograms over all files together: a series for each bucket and file would be too many. */
function registerDurations(registry: Registry, poller: StatusPoller): void {
  const named = async (...names: readonly string[]) =>
    (await poller.get()).histograms.filter(({ name }) => names.includes(name));
  const histogram = (name: string, help: string, histogramName: string): void =>
    registry.histogram({ name: `confetd_render_${name}_seconds`, help }, async () =>
      (await named(histogramName)).map((durations) => [durations]),
    );
  histogram('duration', 'Duration of rendering a template, including lookups.', 'render');
  histogram('latency', 'Time from committing a change to replacing its file.', 'latency');
  const name = 'confetd_render_command_duration_seconds';
  const help = 'Duration of check, verify and reload commands.';
  registry.histogram({ name, help, labelNames: ['command'] }, async () =>
    (await named('check', 'verify', 'reload')).map((durations) => [durations, { command: durations.name }]),
  );
}
