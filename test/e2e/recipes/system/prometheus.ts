import type { ServiceContext } from '../real-service.ts';

/** Settings and start command of a Prometheus that doesn't run under systemd. */
export function runPrometheus({ directory, program, port }: ServiceContext, config: string) {
  const pidFile = `${directory}/prometheus.pid`;
  const options = `--web.listen-address=127.0.0.1:${port} --storage.tsdb.path=${directory}/data`;
  return {
    settings: { url: `http://127.0.0.1:${port}`, pid_file: pidFile, options },
    start: ['sh', '-c', `echo $$ >${pidFile}; exec ${program} --config.file=${config} ${options}`],
    /** Extracts the serial number from a response of the Prometheus API. */
    query: async (path: string, pattern: RegExp): Promise<number> => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(1_000) });
      return Number(pattern.exec(await response.text())?.[1]);
    },
  } as const;
}
