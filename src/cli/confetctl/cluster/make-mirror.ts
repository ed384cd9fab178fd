import { EXIT, ExitError } from '../../exit-error.js';
import { flag } from '../../flag.js';
import { loginOf } from '../access/password.js';
import { onlyArgument, utf8 } from '../arguments.js';
import { badArguments, command } from '../command.js';
import { tlsOf } from '../globals.js';
import { Mirror } from './mirror.js';

/** How often the number of mirrored keys is printed, as in etcdctl. */
const REPORT_MS = 30_000;

export const makeMirror = command({
  synopsis: '[flags] <destination>',
  description:
    'Copies the keys to another cluster, and then every change, until Ctrl-C. Prints the number of keys copied every 30s.\n' +
    'Leases aren’t copied. Both connections may break; it then goes on where it was.',
  flags: {
    prefix: flag.string('mirror only the keys that begin with it'),
    rev: flag.integer('mirror only changes, from this revision on; 0 means all keys first', { min: 0 }),
    'max-txn-ops': flag.integer('maximum number of keys in a transaction at the destination', {
      default: 128,
      min: 1,
    }),
    'dest-prefix': flag.string('prefix that replaces --prefix at the destination'),
    'no-dest-prefix': flag.boolean('remove --prefix at the destination'),
    'dest-cacert': flag.string("PEM file of the CAs that verify the destination's certificate"),
    'dest-cert': flag.string('PEM file of the client certificate for the destination'),
    'dest-key': flag.string("PEM file of that certificate's key"),
    'dest-insecure-transport': flag.boolean(
      'accepted for etcdctl; the destination and --dest-cacert select TLS',
      { default: true },
    ),
    'dest-user': flag.string('user name at the destination, or name:password'),
    'dest-password': flag.string('password of --dest-user'),
  },
  async run(invocation, flags) {
    const { ports } = invocation;
    const destination = onlyArgument(invocation, 'make-mirror takes one destination argument');
    const { prefix, 'dest-prefix': newPrefix, 'no-dest-prefix': noPrefix } = flags;
    if (noPrefix && newPrefix !== '') {
      throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
    }
    const interrupted = ports.interruption();
    const source = await invocation.client();
    const files = { cacert: flags['dest-cacert'], cert: flags['dest-cert'], key: flags['dest-key'] };
    const tls = await tlsOf(files, ports, { cacert: 'dest-cacert', cert: 'dest-cert', key: 'dest-key' });
    const login = await loginOf(
      { user: flags['dest-user'], password: flags['dest-password'] },
      invocation,
      'Destination Password: ',
    );
    const target = await invocation.clientWith([destination], { tls, login });
    const mirror = new Mirror({
      source,
      target,
      prefix: utf8(prefix),
      newPrefix: utf8(noPrefix ? '' : newPrefix || prefix),
      maxTxnOps: flags['max-txn-ops'],
      clock: ports.clock,
      random: ports.random,
      interrupted,
      lost: (reason) => void ports.stderr(`mirroring interrupted, retrying: ${reason}\n`),
    });
    const report = (): void => {
      void invocation.print(`${mirror.copied}\n`);
      timer = ports.clock.schedule(REPORT_MS, report);
    };
    let timer = ports.clock.schedule(REPORT_MS, report);
    try {
      await mirror.run(flags.rev);
    } finally {
      timer.cancel();
    }
    throw new ExitError(
      EXIT.interrupted,
      mirror.revision === 0
        ? 'interrupted before all keys were copied: run it again'
        : `interrupted: go on later with --rev ${mirror.revision + 1}, which skips what is copied`,
    );
  },
});
