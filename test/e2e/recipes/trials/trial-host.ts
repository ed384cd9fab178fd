import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import type { BootedHost } from '../../../support/booted-host.ts';
import type { Content, TrialFile, Trials } from './types.ts';

/** Many hosts share a machine. */
const CONFETCTL = 'confetctl --dial-timeout 60s --command-timeout 60s';

const Cause = v.looseObject({ code: v.string(), message: v.string() });
const Reason = v.looseObject({ ...Cause.entries, cause: v.optional(Cause) });
const Status = v.object({
  config_error_count: v.number(),
  resources: v.array(
    v.looseObject({
      dest: v.string(),
      state: v.string(),
      reason: v.nullable(Reason),
      warnings: v.array(Reason),
    }),
  ),
});
const Checks = v.object({ check: v.unknown(), verify: v.unknown() });

export type FileStatus = v.InferOutput<typeof Status>['resources'][number];

/** The texts of files, by their names in the trials. */
export type Texts = Readonly<Record<string, string | null>>;

/** Calls `get` until its result is accepted or the time is up, and returns the last result. */
export async function poll<T>(get: () => Promise<T>, accept: (result: T) => boolean, ms: number): Promise<T> {
  const deadline = Date.now() + ms;
  for (;;) {
    // An attempt that began in time isn't the last, however long it takes on a busy machine.
    const isLast = Date.now() >= deadline;
    const result = await get();
    if (isLast || accept(result)) return result;
    await sleep(200);
  }
}

/** A booted host in which confetd writes the files of one daemon, each from one key. */
export class TrialHost {
  readonly #host: BootedHost;
  readonly #data: Trials;
  readonly #originals = new Map<string, string>();
  #allowsRestart: boolean | undefined;

  constructor(host: BootedHost, data: Trials) {
    this.#host = host;
    this.#data = data;
  }

  /** Starts the daemon with its first files, and hands them over to confetd. Returns their texts. */
  async start(): Promise<Texts> {
    const { files, setup = '', unit } = this.#data;
    // The small tree has these two running.
    await this.#host.sh(`for unit in nginx haproxy; do
        if systemctl -q is-active $unit; then systemctl disable --now $unit; fi
      done\n${setup}`);
    const entries = Object.entries(files);
    for (const [name, { append, dest }] of entries)
      if (append) this.#originals.set(name, `${await this.#host.sh(`cat '${dest}'`)}\n`);
    const texts = await this.resolve(Object.fromEntries(entries.map(([name, file]) => [name, file.content])));
    for (const [name, { dest, mode, owner, group }] of entries) {
      const script = [
        `mkdir -p '${dirname(dest)}'`,
        ...(this.#isRemovable(name)
          ? []
          : [
              `cat >'${dest}'`,
              mode && `chmod ${mode} '${dest}'`,
              owner && `chown ${owner} '${dest}'`,
              group && `chgrp ${group} '${dest}'`,
            ]),
      ];
      await this.#host.sh(script.join('\n'), texts[name] ?? '');
    }
    await this.#host.sh(`SYSTEMCTL_SKIP_SYSV=1 systemctl enable --now ${unit}`);
    await this.#host.sh(`${CONFETCTL} txn`, this.#transaction(texts));
    return texts;
  }

  async resolve(change: Readonly<Record<string, Content>>): Promise<Texts> {
    const texts: Record<string, string | null> = {};
    for (const [name, content] of Object.entries(change)) {
      const text =
        typeof content === 'string' ? content : content && (await this.#host.sh(content.printedBy));
      texts[name] = text === null ? null : (this.#originals.get(name) ?? '') + text;
    }
    return texts;
  }

  /** Writes the resources, unless they are like that already, and returns when confetd uses them. */
  async configure(allowRestart: boolean): Promise<void> {
    if (allowRestart === this.#allowsRestart) return;
    this.#allowsRestart = allowRestart;
    for (const name of Object.keys(this.#data.files)) {
      const template = `{{getv "${this.#key(name)}"}}`;
      await this.#host.sh(
        `cd /etc/confetd; printf %s '${template}' >templates/${name}.tmpl; cat >conf.d/${name}.toml`,
        this.#resource(name, allowRestart),
      );
    }
    await this.#host.sh('systemctl restart confetd');
  }

  /** Stores the texts and waits for the files. Returns the exit code and the output of confetctl. */
  async put(texts: Texts): Promise<{ code: number | null; output: string }> {
    const command = `${CONFETCTL} txn --wait --check=false --timeout 100s 2>&1`;
    const { code, stdout } = await this.#host.run(command, this.#transaction(texts));
    return { code, output: stdout };
  }

  /** The status of the files, once none of them is pending. */
  status(): Promise<FileStatus[]> {
    const read = async () => {
      const { stdout, stderr } = await this.#host.run(`${CONFETCTL} status --local -w json`);
      if (stdout === '') throw new Error(stderr);
      const status = v.parse(Status, JSON.parse(stdout));
      if (status.config_error_count > 0) throw new Error(JSON.stringify(status));
      return status.resources;
    };
    return poll(read, (files) => files.every(({ state }) => state !== 'pending'), 60_000);
  }

  /** The texts that the files have on disk. */
  async onDisk(names: readonly string[]): Promise<Texts> {
    const texts: Record<string, string | null> = {};
    for (const name of names) {
      const { code, stdout } = await this.#host.run(`cat '${this.#file(name).dest}'`);
      texts[name] = code === 0 ? stdout : null;
    }
    return texts;
  }

  /** A line for each file below the directories, with the checksum of its content and its path. */
  async checksums(directories: readonly string[]): Promise<string[]> {
    // A running daemon may delete a file while this reads the directory.
    const { stdout } = await this.#host.run(`find ${directories.join(' ')} -type f -exec sha256sum {} +`);
    return stdout.split('\n').sort();
  }

  /** The last runs of `check_cmd` and `verify_cmd` for the files, with their times. */
  async lastChecks(names: readonly string[]): Promise<unknown[]> {
    const runs = [];
    for (const name of names) {
      const why = await this.#host.sh(`${CONFETCTL} why --local -w json '${this.#file(name).dest}'`);
      runs.push(v.parse(Checks, JSON.parse(why)));
    }
    return runs;
  }

  /** Runs `confetctl service try` with the trials' settings, and returns its output. */
  async tryService(): Promise<string> {
    const { recipe, settings = {} } = this.#data;
    const flags = Object.entries(settings).map(([key, value]) => `--set '${key}=${value}'`);
    const { stdout, stderr } = await this.#host.run(`confetctl service try ${recipe} ${flags.join(' ')}`);
    return stdout + stderr;
  }

  async ask(): Promise<string> {
    const { stdout } = await this.#host.run(`set +e\n${this.#data.ask}`);
    return stdout.trim().replace(/\s+/g, ' ');
  }

  /** Changes whenever the unit is started. */
  invocation(): Promise<string> {
    return this.#host.sh(`systemctl show --value --property InvocationID ${this.#data.unit}`);
  }

  /** Returns "active" if the unit is, and no process of the daemon has been left in confetd's unit. */
  async unitState(): Promise<string> {
    const { stdout } = await this.#host.run(`systemctl is-active ${this.#data.unit}
      program=$(readlink /proc/$(systemctl show --value --property MainPID ${this.#data.unit})/exe)
      for pid in $(cat /sys/fs/cgroup/system.slice/confetd.service/cgroup.procs); do
        if [ "$(readlink /proc/$pid/exe)" = "$program" ]; then echo "$program runs in confetd.service"; fi
      done`);
    return stdout.trim();
  }

  #file(name: string): TrialFile {
    const file = this.#data.files[name];
    if (file === undefined) throw new Error(`the trials of ${this.#data.recipe} have no file "${name}"`);
    return file;
  }

  /** An item of `for_each` names only the last character of its file, because no two resources may have the same `dest`. */
  #key(name: string): string {
    return `/files/${name}/${this.#file(name).dest.slice(-1)}`;
  }

  #isRemovable(name: string): boolean {
    return this.#file(name).content === null || this.#data.trials.some(({ change }) => change[name] === null);
  }

  #transaction(texts: Texts): string {
    const requests = Object.entries(texts).map(([name, text]) =>
      text === null ? `del ${this.#key(name)}` : `put -- ${this.#key(name)} ${JSON.stringify(text)}`,
    );
    return `\n${requests.join('\n')}\n\n\n`;
  }

  #resource(name: string, allowRestart: boolean): string {
    const { recipe, settings, probe } = this.#data;
    const { dest, mode, owner, group, resource = '' } = this.#file(name);
    const pairs = (table: object) =>
      Object.entries(table)
        .filter(([, value]) => value !== undefined)
        .map(([key, value]) => `${key} = ${JSON.stringify(value)}`);
    const target = this.#isRemovable(name)
      ? { dest: `${dest.slice(0, -1)}{{name}}`, for_each: `/files/${name}/*`, min_entries: 0 }
      : { dest };
    const service = { name: recipe, ...settings, ...(allowRestart && { allow_restart: true }) };
    return [
      '[template]',
      ...pairs({ src: `${name}.tmpl`, keys: [`/files/${name}`], ...target, mode, owner, group }),
      // The trials read the commands' output, and have no reason to wait between reloads.
      ...pairs({ sensitive: false, min_reload_interval: '0s' }),
      `service = { ${pairs(service).join(', ')} }`,
      probe === undefined ? '' : `probe = ${probe}`,
      resource,
    ].join('\n');
  }
}
