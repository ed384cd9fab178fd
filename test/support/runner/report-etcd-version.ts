import { etcdVersion } from '../peers.ts';

/** Prints once per run which etcd the tests compare confetd with. */
export default function setup(): void {
  const version = etcdVersion();
  process.stderr.write(
    `The reference is ${version === undefined ? 'missing: no etcd here' : `etcd ${version}`}\n`,
  );
}
