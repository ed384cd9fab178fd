import { relative } from 'node:path';
import pc from 'picocolors';
import { colored, printableData, truncatedList } from '../../lib/text/index.ts';
import type { RenderEvent, ServiceSummary } from '../model/index.ts';
import { describePrivacy } from './privacy.ts';

export interface TerminalOptions {
  readonly write: (text: string) => void;
  readonly color: boolean;
  /** Destinations below this directory are shown relative to it. */
  readonly cwd: string;
}

/**
 * Prints a renderer's events for a person: one line per file, followed by the keys that caused the change and a diff.
 */
export function terminal({ write, color, cwd }: TerminalOptions): (event: RenderEvent) => void {
  const c = pc.createColors(color);
  const line = (...cells: readonly string[]): void =>
    write(`${cells.filter((cell) => cell !== '').join('  ')}\n`);
  const short = (dest: string): string => {
    const path = relative(cwd, dest);
    return cwd === '/' || path.startsWith('..') || path === '' ? dest : path;
  };
  const shorts = (dests: readonly string[]): string => dests.map(short).join(', ');

  return (unfiltered) => {
    const event = printableData(unfiltered);
    switch (event.type) {
      case 'written': {
        const { createdLines, latencyMs, service } = event;
        const isNew = createdLines !== undefined;
        const word = event.drift ? c.yellow('repaired') : c.green(isNew ? 'created' : 'written');
        const what = isNew
          ? `${createdLines} ${createdLines === 1 ? 'line' : 'lines'}`
          : `rev ${event.revision}`;
        const isTimed = !isNew && service === undefined && latencyMs !== undefined;
        const took = isTimed ? c.dim(duration(latencyMs)) : '';
        line(
          short(event.dest),
          word,
          what + describePrivacy(event.privateMode) + describeService(service),
          took,
        );
        if (isNew || event.diff === undefined || event.diff === '') return;
        if (event.causeCount > 0)
          line(c.bold(`  ${truncatedList(event.causes, event.causes.length, event.causeCount)}`));
        write(indented(colored(withoutHeader(event.diff), c)));
        return;
      }
      case 'unchanged':
      case 'pending':
      case 'processed':
      case 'complete':
        // Summed up by `ready`, or shown for each file.
        return;
      case 'failed':
        line(short(event.dest), c.red('failed'), retry(event.retryInMs));
        write(indented(event.error));
        return;
      case 'warning':
        line(short(event.dest), c.yellow('warning'), event.message);
        return;
      case 'note':
        line(short(event.dest), 'note', event.message);
        return;
      case 'service':
        line(event.status === 'crashed' ? c.red('failed') : '', event.message);
        return;
      case 'blocked':
      case 'paused':
        line(short(event.dest), c.yellow(event.type), event.reason);
        return;
      case 'restored':
        line(shorts(event.dests), c.red('failed, rolled back'), `${event.command}: ${event.outcome}`);
        return;
      case 'reload':
        // The lines of its files say what the service did.
        if (event.ok && event.service !== undefined) return;
        if (event.ok) line(c.dim(`reloaded  ${event.command}  ${duration(event.durationMs)}`));
        else {
          line(c.red('reload failed'), event.command, event.outcome, retry(event.retryInMs));
          write(indented(event.output));
        }
        return;
      case 'skipped':
        line(shorts(event.dests), c.dim('check skipped'), event.reason);
        return;
      case 'original kept':
        line(short(event.dest), c.dim(`the original is kept as ${short(event.path)}`));
        return;
      case 'pruned':
        line(short(event.dest), c.yellow('removed'), `rev ${event.revision}`);
        return;
      case 'removed':
        line(short(event.dest), c.yellow('no longer declared'), 'the file stays as it is');
        return;
      case 'configuration':
        for (const problem of event.problems) line(c.red('error'), problem);
        return;
      case 'hook': {
        const { name, run } = event;
        if (run === undefined) return;
        if (run.warning !== undefined) line(`hook ${name}`, c.yellow('warning'), run.warning);
        if (run.error === undefined)
          line(`hook ${name}`, c.green('ran'), `rev ${run.revision}`, c.dim(duration(run.durationMs)));
        else line(`hook ${name}`, c.red('failed'), retry(run.retryInMs));
        write(indented(run.error ?? ''));
        return;
      }
      case 'source lost':
        line(c.yellow(`${event.source} lost`), event.reason);
        return;
      case 'source back':
        line(c.green(`${event.source} back`), `rev ${event.revision}`);
        return;
      case 'ready': {
        const said = [
          [event.upToDate, 'up to date', c.green],
          [event.failed, 'failed', c.red],
          [event.blocked, 'blocked', c.yellow],
          [event.paused, 'paused', c.yellow],
        ] as const;
        for (const [count, word, paint] of said) {
          if (count > 0)
            line(paint(`${count} ${count === 1 ? 'file' : 'files'} ${word} at rev ${event.revision}`));
        }
      }
    }
  };
}

/** A unified diff without `---` and `+++`: the line above names the file. */
function withoutHeader(diff: string): string {
  return diff.replace(/^--- .*\n\+\+\+ .*\n/, '');
}

/** Such as ` · nginx loaded it after 200 ms`. */
function describeService(service: ServiceSummary | undefined): string {
  if (service === undefined) return '';
  const { name, status, reason, durationMs } = service;
  if (status === 'active') return ` · ${name} loaded it after ${duration(durationMs)}`;
  if (status === 'notInEffect') return ` · not in effect: ${name}: ${reason}`;
  return status === 'stopped' ? ` · ${name} isn't running` : ` · unverified: ${name}: ${reason}`;
}

function retry(ms: number | undefined): string {
  return ms === undefined ? '' : `retry in ${duration(ms)}`;
}

/** 1.7 ms, 240 ms, 3.2 s. */
function duration(ms: number): string {
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function indented(text: string): string {
  if (text === '') return '';
  return text
    .trimEnd()
    .split('\n')
    .map((line) => `  ${line}\n`)
    .join('');
}
