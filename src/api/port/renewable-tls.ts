import { followTlsFiles } from '../../io/node/renewable-tls.js';
import { DAY_MS, type ListenerTls, loadTls, type TlsFiles, type TlsPorts, warnOfDates } from './tls.js';

/**
 * Like {@link loadTls}, for files that may be renewed while this process runs: resolves with a function that returns
 * the latest contents. It warns once a day of a certificate that has expired, or will soon.
 */
export async function renewableTls(
  files: TlsFiles,
  prefix: '' | 'peer-',
  ports: TlsPorts,
): Promise<(() => Promise<ListenerTls>) | undefined> {
  const { certFile, keyFile, trustedCaFile = '', crlFile = '' } = files;
  const paths = [certFile, keyFile, trustedCaFile, crlFile].filter((path) => path !== '');
  // Finds settings that need a file, even if there is none.
  if (paths.length === 0) return void (await loadTls(files, prefix, ports));
  // Undefined only if no file is configured.
  const read = async () => (await loadTls(files, prefix, ports)) as ListenerTls;
  const latest = await followTlsFiles(paths, { ...ports, read });
  let checkedMs = ports.clock.wallMs();
  return async () => {
    const tls = await latest();
    if (ports.clock.wallMs() - checkedMs > DAY_MS) {
      checkedMs = ports.clock.wallMs();
      warnOfDates(tls, files, prefix, ports);
    }
    return tls;
  };
}
