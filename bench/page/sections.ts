interface Section {
  readonly title: string;
  /** What is measured. */
  readonly about: string;
}

/** The sections of docs/benchmarks.md: one for each part of the benchmark, in the order in which they run. */
export const SECTIONS = {
  'bad-changes': {
    title: 'Bad changes',
    about: `Each program keeps the file of a HAProxy and of an nginx up to date. A key adds something to the file that the service can’t run with: a syntax error, the name of a file that doesn’t exist, or a port on which another process listens.

“Can’t start again” means that the service still runs with its old configuration, but the file on the disk is the new one. The test stops the service, restarts the program with the bad key still stored, and starts the service, as a reboot would. The service then fails; with a taken port, only if the other process still has it. A program that exits makes no further changes until it is started again. A cell names more than one outcome only if the rounds differ.

confetd uses its recipes for \`haproxy\` and \`nginx\`. confd checks the new file with \`haproxy -c\` or \`nginx -t\` and then reloads the service, as in its documentation. consul-template doesn’t check files; it only runs the reload command. The reload commands are those of Debian’s systemd units. The keys are in confetd’s own store, in etcd for confd, and in Consul for consul-template.`,
  },
  reloads: {
    title: 'From a put to the clients',
    about: `The time from the start of a put until a client of HAProxy or nginx gets the change. Both programs have the same templates, and a service of their own. confetd uses its recipes, without systemd, and its own store. confd uses etcd, and runs one \`haproxy -c\` or \`nginx -t\` and then sends the signal. They take turns. The times are medians, and the ratio is confetd’s time divided by confd’s in the same round, so less is better. Reloads and failed requests are sums of all rounds, first with confetd and then with confd.

The large HAProxy has 500 backends of ten servers, 300 certificates and a map of 10,000 lines. The small one has 100 backends of two servers; its changes don’t wait for each other. No server has a health check. A server is drained with \`weight 0\`, and replaced by one with another name; one that moves keeps its name, and confetd [reloads HAProxy 2.6 for that](reference/services.md#haproxy-without-a-reload). The sites of nginx are in one included file, and each has an upstream and a certificate. confd would check and reload for each certificate, so it changes only one.

Afterwards confetd gets a bad change of the same file. “Not affected” means that it logged the reason, that no request failed, and that the service then started again with the files on the disk.`,
  },
  'long-requests': {
    title: 'Changes of servers during long requests',
    about: `Every 600 ms, one of the four servers of an nginx gets the address of another one. The programs have the same settings as for the bad changes. Clients send 500 requests a second, each over a new connection, and five times a second a request that takes 10 minutes, like a WebSocket or a large download. Those outlast the measurement, so no old worker process can exit, and each reload adds one. Their memory is the proportional set size, which counts shared pages once.

The last two columns are the time from the change of the key until a request reaches the new server, or one that has replaced it in the meantime. Requests and times are those of all rounds together; the other columns are medians of the rounds.`,
  },
  deployment: {
    title: 'A rolling deployment',
    about: `Two hosts, one with nginx and one with HAProxy, balance 20 servers that exit at once on SIGTERM. Those are replaced one by one. Clients send 500 requests a second, each over a new connection, and twice a second a request that takes 10 s, an upload that takes 8 s, and a request 3 s after its connection was opened. Others keep their connections, with HTTP/1.1 and HTTP/2. If such a connection is closed without a response, the request is counted as cut by a reload, which [closes idle connections](how-to/deploy.md#what-a-reload-does-to-idle-clients). The load balancers’ retries are off. The store is a third process: confetd, or etcd for confd.

The first two rows [drain each server](how-to/deploy.md). The others stop it 2 s after its key is deleted; with \`--wait\`, that was the best that confetd offered before it could drain. The delay is the time from the last request that could reach a server until it has exited, and \`register\` with it. Two rows are measured at a time, so the machine is busy. All programs share one table of connections, which then has about 65,000 lines.

In the second table, one load balancer switches four times between two pairs of servers, under the same load. Each switch is a reload. A long request to another server keeps the old worker running, and with it HAProxy’s idle connections to the old servers.`,
  },
  render: {
    title: 'Rendering',
    about:
      'The time from the start of a put until the file is replaced, without a check or reload command, for a file with 20 servers and one with 10,000, and a run with `--onetime` that writes 500 upstreams; confd uses an etcd for all. Then how the store responds while a template is rendered that takes two seconds.',
  },
  scale: {
    title: 'Ten thousand files',
    about:
      'A `for_each` with one reload command, with 100 files and with almost 10,000: the time from the start of a put until the file is written, and the processor time of the daemon, which includes its store. After a restart, a key is changed as soon as the store responds, while the daemon still compares its files with the keys. confd has no `for_each`.',
  },
  waits: {
    title: 'Waiting for one file among thousands',
    about:
      'The processor time of the daemon, which includes its store, for a change that one file reads, beside 100 unrelated files and beside 5,000. In the first rows, a client waits for the change as `put --wait` does. In the others, a hook runs after the file.',
  },
  hooks: {
    title: 'Hooks',
    about: `A \`[[hook]]\` on confetd’s own store, compared with \`etcdctl watch -- sh -c …\` on an etcd. First the time from the start of a put until a shell has written the value to a file, with 20 ms between the puts. Then 20 clients put 500 values, until the last one is in a file. etcdctl starts a shell for each event. The hook gets all that are waiting in one run, and saves its position after each run.

The rate includes the time of the puts, which is nearly all of it: the hook ends less than 50 ms after the last one.`,
  },
  fleet: {
    title: 'A thousand hosts',
    about: `What hosts cost an etcd on loopback. The figures are counts and bytes. On a busy machine some counts are higher, because hosts report changes that stay pending, and queue for a hook whose last host is late.

“Before” is from builds before [the records of the fleet](decisions/0032-the-records-of-the-fleet.md) were designed anew, and isn't measured again. The first figure was measured in the same way with commit b251c41e, and that of \`fleet status\` is scaled from what it read for 10 hosts. That of a new site is from a trial by hand with commit e3631bec. Those builds couldn't wait for the fleet on etcd, and their rollouts and hooks weren't measured at these sizes.

The growth of etcd is that of the pages in use, without compaction, as the mean of several puts. Each of these hosts is a process of confetd, with one file for each site.

The other hosts run 500 to a process. Each has its own connection, and the real renderer, hooks, reports, answers and queues; its disk, its service and its commands are simulated. Of the 2,000 files that it reports, two are rendered. The commands are the real confetctl. The rollout has \`parallel = 1\`. Requests are the gRPC messages that etcd has received, including the reports that a change causes, and events are the changes that it has sent to watchers. Heartbeats, which a host sends whether or not anything changes, are counted separately. They aren't sent to etcd, and leases last a day instead, so that none expires on a busy machine.

The last column is calculated, not measured: it multiplies by the number of hosts. It leaves out etcd's processor time. One part of that grows with the square of the hosts: to find a host's predecessor in a queue, etcd counts the entries ahead of it, which is 50 million steps through its index when 10,000 hosts join. A rollout of one host at a time also takes ten times as long, so such a fleet needs a higher \`parallel\`.`,
  },
  kv: {
    title: 'Puts, ranges and transactions',
    about:
      'One member with 10,000 keys and values of 256 bytes. Each client sends its next request when it has the response to the previous one. p99 is the time within which 99 % of the requests are answered.',
  },
  'large-reads': {
    title: 'Large reads',
    about:
      'Each client reads all of 1,000 keys with values of 5,000 bytes, again and again. The processor time is that for one MB.',
  },
  footprint: {
    title: 'Footprint',
    about: `What confetd costs a host, as the executable and as the npm package, compared with confd 0.16.0, etcd and etcdctl. Node.js has to start before confetd can do anything, and needs memory of its own, so the last column shows an empty Node.js of the same version: \`node -e 0\`, or one that only waits.

The one-shots and the put are measured from the start of the process to its exit. A one-shot renders a small Go template with two keys, which come from the environment unless its row says otherwise. The start with 1,000 resources, each with its own template, file and keys, is the first one of a daemon with \`--watch\`, and ends when all files exist. confetd and confd use the same etcd and get the same flags, and each result is checked.

The idle programs have rendered one file. A member is a cluster of one, and is compared with the sum of an etcd and a \`confd -watch\`; a render-only host watches a confetd in another process. They are measured for 60 s, beginning 130 s after their start, because V8 collects the garbage of the start during the first 100 s or so. The programs of three rounds run at the same time, and the other rows are measured while they wait. A wake-up is a voluntary context switch of any thread. Resident memory includes the pages of the program’s file, which several processes can share.`,
  },
  tls: {
    title: 'TLS',
    about: 'The same puts with and without TLS, and the processor time that each costs the server.',
  },
  users: {
    title: 'Users',
    about:
      'Puts by a user who has logged in, compared with the same puts while authentication is off, and while somebody tries 200 wrong passwords a second from the same host. etcd has no figure for that, because its puts time out.',
  },
  watch: {
    title: 'Watches',
    about:
      'One client puts a key 500 times, and each of 500 watchers receives these events on its own stream; the processor time is that for one event at one watcher. Then the time from a single put until the last watcher has seen it.',
  },
  v2: {
    title: 'Clients of the v2 API',
    about:
      'Puts and gets, compared with an older etcd that still has this API. Then clients that wait for a change with `?wait=true`: the memory that each needs, and the processor time of a put as a multiple of the time without them.',
  },
  million: {
    title: 'A million keys',
    about:
      'Loading them, the memory that they need, and how long the server needs to start with them. The start of etcd includes a random wait of up to a second for its election.',
  },
  cluster: {
    title: 'Clusters of three',
    about:
      'All three members and the clients share one machine. The clients are spread over all members, or all use the leader. The processor time is the sum of the three members, and the memory that of the largest.',
  },
  failures: {
    title: 'Failures in a cluster of three',
    about:
      'How long no write succeeds after the leader was killed, how a member that catches up affects the others, and what a stopped member costs the leader.',
  },
} as const satisfies Record<string, Section>;

export type PartName = keyof typeof SECTIONS;
