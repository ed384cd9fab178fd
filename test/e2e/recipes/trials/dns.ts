/** What the trials of the name servers share. Hosts have addresses in 10.0.0.0/24, and are told apart by the last number. */
import type { Script, Trial } from './types.ts';

/** The address that fails {@link PROBE}. */
export const UNHEALTHY = 66;

const dig = (name: string, server = '127.0.0.1') => `dig +short +time=1 +tries=1 @${server} ${name}`;

export const PROBE = `{ command = "! ${dig('www.a.test')} | grep -x 10.0.0.${UNHEALTHY}", timeout = "1s" }`;

/** Prints the last number of a host's address, or "-". */
export const askHost = (name: string, server?: string): Script =>
  `${dig(name, server)} | sed -n 's/^10\\.0\\.0\\.//p' | grep . || echo -`;

/** A zone with the host `www`. */
export const zone = (serial: number, www?: number): string => `$TTL 60
@ IN SOA ns admin (
  ${serial} ; serial
  3600 600 86400 60 )
@ NS ns
ns A 127.0.0.1
${www === undefined ? '' : `www A 10.0.0.${www}`}
`;

/** Adds a record to a zone by a dynamic update. */
export const addRecord = (origin: string): Script =>
  `printf '%s\\n' 'server 127.0.0.1' 'zone ${origin}' 'update add new.${origin} 60 A 10.0.0.9' send | nsupdate`;

/** The file of other.test, which confetd doesn't manage. */
export const OTHER_ZONE = '/etc/other.test.zone';
export const WRITE_OTHER_ZONE: Script = `cat >${OTHER_ZONE} <<'END'\n${zone(1, 1)}END`;

/**
 * The trials that every authoritative server has. Its file `zones` lists zones as `list` writes them, `a` and `b` are the
 * files of a.test and b.test, and only root may read `secret`, that of secret.test. They start with a.test as
 * `zone(2, 1)`, and end with it as `zone(10, 5)`. `serves` gets the answers for a.test and b.test.
 */
export function zoneTrials(
  list: (...zones: readonly string[]) => string,
  serves: (answers: string) => string,
): readonly Trial[] {
  return [
    { kind: 'role', name: 'a zone with the same serial', change: { a: zone(2, 3) }, serves: serves('3 -') },
    { kind: 'role', name: 'a zone with a lower serial', change: { a: zone(1, 4) }, serves: serves('4 -') },
    { kind: 'remove', name: 'a record', change: { a: zone(3) }, serves: serves('- -') },
    { kind: 'add', name: 'a record', change: { a: zone(10, 5) }, serves: serves('5 -') },
    { kind: 'bad', name: 'an invalid address in a zone', change: { a: zone(11, 999) } },
    { kind: 'rollback', name: 'a zone that fails the probe', change: { a: zone(11, UNHEALTHY) } },
    { kind: 'bad', name: 'a zone without a file', change: { zones: list('a', 'b') }, says: /b\.test/ },
    {
      kind: 'add',
      name: 'a zone and its file',
      change: { zones: list('a', 'b'), b: zone(1, 1) },
      serves: serves('5 1'),
    },
    { kind: 'bad', name: 'the removal of a file that a zone needs', change: { b: null }, says: /b\.test/ },
    {
      kind: 'change',
      name: 'a zone while the file of another is broken',
      before: `echo 'www A' >>${OTHER_ZONE}`,
      change: { b: zone(2, 2) },
      serves: serves('5 2'),
      after: `sed -i '$d' ${OTHER_ZONE}`,
    },
    {
      kind: 'remove',
      name: 'a zone and its file',
      change: { zones: list('a'), b: null },
      serves: serves('5 -'),
    },
    {
      kind: 'bad',
      name: 'a zone whose file only root may read',
      change: { zones: list('a', 'secret') },
      says: /secret\.test/,
    },
    { kind: 'bad', name: 'an unknown statement', change: { zones: `${list('a')}bogus: on;\n` } },
  ];
}
