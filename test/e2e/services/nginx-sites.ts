import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { NGINX, resourceFiles } from './proxies.ts';

/** The fragment that makes nginx respond with `text` at /`name`. A quotation mark in `text` breaks it. */
export const site = (name: string, text: string): string => `location /${name} { return 200 "${text}"; }\n`;

export interface SitesOptions {
  /** More settings for the resources of `a` and `b`, which belong to the service unless this says otherwise. */
  readonly settings?: (directory: string) => { readonly a?: string; readonly b?: string };
  /** More files, by their paths in the directory. */
  readonly files?: (directory: string) => Record<string, string>;
  readonly args?: readonly string[];
}

export const serviceOf = (directory: string): string => `service = ${NGINX.service(directory)}`;

/** The resource and the template of the fragment `name`.site, which is rendered from the key /`name`. A quote in its value breaks the file. */
export function siteFiles(directory: string, name: string, settings = serviceOf(directory)) {
  const template = site(name, `{{getv "/${name}" "0" | raw}}`);
  return resourceFiles(directory, `${name}.site`, template, [`/${name}`], settings);
}

/** Starts an nginx that includes *.site, and a daemon that has had it load `a` and `b` with the text "1". */
export async function startSites({ settings, files, args = [] }: SitesOptions = {}) {
  const directory = scratch();
  const port = await claimPort();
  const own = settings?.(directory);
  writeFiles(directory, {
    [NGINX.file]: NGINX.config(
      `server { listen 127.0.0.1:${port}; ${site('worker', '$pid')} include ${directory}/*.site; }`,
    ),
    ...siteFiles(directory, 'a', own?.a),
    ...siteFiles(directory, 'b', own?.b),
    ...files?.(directory),
  });
  const page = async (name: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/${name}`, { headers: { connection: 'close' } })).text();
  const master = NGINX.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await eventually(() => page('worker'), { what: () => master.output });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory, ...args] });
  onTestFinished(async () => {
    if (daemon.process.running) await daemon.stop();
  });

  const dest = (name: string): string => join(directory, `${name}.site`);
  const workers = (): string =>
    readFileSync(`/proc/${master.pid}/task/${master.pid}/children`, 'utf8').trim();
  /** The PID of the only worker, once the previous ones have exited. Each reload changes it. */
  const worker = (): Promise<string> =>
    eventually(async () => {
      const pid = await page('worker');
      expect(workers()).toBe(pid);
      return pid;
    });
  const sites = {
    directory,
    daemon,
    dest,
    worker,
    /** What the newest worker responds with. */
    serves: (name: string): Promise<string> => worker().then(() => page(name)),
    read: (name: string): string => readFileSync(dest(name), 'utf8'),
    edit: (name: string, text: string): void => writeFileSync(dest(name), site(name, text)),
    put: (name: string, text: string) => daemon.confetctl('put', '--wait', '--check=false', `/${name}`, text),
    /** Resolves once the daemon has nothing left to do, whatever the result. */
    settle: () => daemon.confetctl('wait', '--local'),
    async status(name: string) {
      const { resources } = JSON.parse((await daemon.confetctl('status', '--local', '-w', 'json')).stdout);
      return resources.find((file: { dest: string }) => file.dest === dest(name));
    },
    /** Restarts the daemon with other settings for a fragment. */
    async configure(name: string, more: string): Promise<void> {
      await daemon.stop();
      writeFiles(directory, siteFiles(directory, name, more));
      await daemon.restart();
      await sites.settle();
    },
    async reloadByHand(): Promise<void> {
      const before = await worker();
      master.signal('SIGHUP');
      await eventually(async () => expect(await worker()).not.toBe(before));
    },
  };
  await sites.settle();
  for (const name of ['a', 'b']) expect(await sites.put(name, '1')).toMatchObject({ code: 0 });
  await eventually(async () => expect([await sites.serves('a'), await page('b')]).toEqual(['1', '1']));
  return sites;
}
