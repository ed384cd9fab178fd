import { writeFiles } from '../../../support/daemon.ts';

/** Writes the files 1.zone to 20.zone, each with its number in the TXT record of `answer.test`. */
export function writeZones(directory: string): void {
  for (let serial = 1; serial <= 20; serial++) {
    writeFiles(directory, {
      [`${serial}.zone`]: `$TTL 60
@ SOA ns.test. admin.test. ${serial} 60 60 60 60
@ NS ns.test.
ns A 127.0.0.1
answer TXT "${serial}"
`,
    });
  }
}
