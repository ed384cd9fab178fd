interface Section {
  readonly title: string;
  /** What is measured. */
  readonly about: string;
}

/** The sections of bench/results.md, by the part of the benchmark that writes them. */
export const SECTIONS = {
  'bad-changes': {
    title: 'Bad changes',
    about: `We write a key that adds a syntax error, the name of a missing file, or a port that is in use. Then we imitate a reboot, with the bad key still stored. “Can't start again” means that the service then fails to start, because the broken file was left on the disk. “The program exits” means that no further change is applied until somebody restarts it.

confetd uses its built-in support for both services. confd checks the new file with \`haproxy -c\` or \`nginx -t\`. consul-template has no check, so it only reloads. The reload commands come from Debian's systemd units.`,
  },
  slips: {
    title: 'Ordinary slips',
    about: `A *slip* is a small mistake, such as a misspelled name or a forgotten unit. **[The list of slips](operator/slips.ts) is our own, and confetd was developed with it, so the totals favor confetd.**

Each slip is made in a fresh [setup](operator/slip-setups.ts). confetd has a \`service\` and the [validating functions](../docs/reference/templates.md#untrusted-keys), but no \`probe\`, \`min_entries\`, \`--check\` or \`--strict\`. confd has \`nginx -t\` or \`haproxy -c\` as its \`check_cmd\`.

The first half of a cell says whether clients were harmed: real requests must get the right answers, and a starting program must run with the intended settings. **Each row with a load balancer ends with a move of all servers,** while the slip is still uncorrected. A file that has stopped following its keys therefore does harm “after the move”.

The second half says whether the operator was told. For confetd, only the exit code and the warnings of the waiting command count. confd has no such command, so every error or warning in its log counts. What the move prints counts too, unless clients were harmed before it. *Silent harm*, in bold, is harm with neither an error nor a warning.`,
  },
  operations: {
    title: 'Correct operations',
    about: `confetd's [guards](../docs/explanation/life-of-a-file.md#guards-against-lost-keys) keep the old file even where correct work only looks like an accident. Here an operator makes no mistake. **[This list](operator/operations.ts) is our own too, and isn't a random sample:** it includes operations that are chosen to be hard for the guards.

The method is that of the slips, with [other setups](operator/operation-setups.ts). confetd has its default settings, except for \`keep_expired\` where servers have leases and \`min_entries = 0\` where a backend is scaled to zero, and its one-shots have a state directory. confd can't drain or pause, and has no hooks, so we delete the key, remove the resource, or use a \`reload_cmd\` instead.

If something is wrong, we wait for 70 s, which includes the scan that confetd makes each minute. If it is right by then, it was wrong “for a while”. Otherwise it is *wrong until somebody intervenes*, and the cell is bold. The second half of a cell has the most severe message of all steps.`,
  },
  reloads: {
    title: 'From a put to the clients',
    about: `We measure from writing a key until a client of HAProxy or nginx sees the change. Both programs have the same templates. confetd [changes HAProxy without a reload](../docs/reference/services.md#haproxy-without-a-reload) where it can, whereas confd checks the file once and then reloads. The columns “reloads” and “failed requests” show the totals of all rounds, first for confetd and then for confd.

After a reload of nginx, its old workers accept connections beside the new ones for a while. So the client goes on asking, and a row “last old answer” has the time from the put until it last got the previous configuration.

The large HAProxy has 500 backends of ten servers with \`maxconn\`, 300 certificates and a map of 10,000 lines. The small one has 100 backends of two servers, and its changes arrive at a fixed rate. No server has a health check. The sites of nginx are in one file, and each has an upstream and a certificate. Where confetd renews ten certificates, confd renews only one, because it would reload for each.

Finally, confetd gets a bad change. “Not affected” means that it logged the reason, no request failed, and the service could be restarted.`,
  },
  'long-requests': {
    title: 'Changes of servers during long requests',
    about: `After a reload, nginx keeps its old workers until their requests have ended. We replace one of four servers every 600 ms, while clients send 500 short requests a second, and start five that take 10 minutes. No old worker can exit, so each reload adds one. Their memory counts shared pages once.

“New server in use” is the time until a request reaches the new server or a later replacement. Each round ends with a syntax error, while the old workers still run.`,
  },
  deployment: {
    title: 'A rolling deployment',
    about: `We replace 20 servers one by one, behind an nginx and a HAProxy that don't retry requests. The servers exit immediately on SIGTERM. In the first two rows, confetd [drains each server](../docs/how-to/deploy.md). In the others, the server is stopped 2 s after its key is deleted. The delay is the time from the last request that could reach a server until that server has exited.

Clients send 500 requests a second over new connections, as well as requests that take 10 s, uploads that take 8 s, and requests that begin after 3 s of silence. Others reuse their connections, with HTTP/1.1 and HTTP/2. No client retries, and **every request without a good response counts as failed.** That includes a request that is sent just as [a reload closes its idle connection](../docs/how-to/deploy.md#what-a-reload-does-to-idle-clients), which no drain prevents. A longer deployment has more requests, so compare the counts with their totals.

In the second table, one load balancer switches four times between two pairs of servers, with a reload each time, while a long request keeps its old workers running. Two rows of a table are measured at a time.`,
  },
  kubernetes: {
    title: 'Endpoints from Kubernetes',
    about: `We run [the Kubernetes example](../examples/kubernetes/README.md) with 4,000 endpoints, and measure from the request to Kubernetes until a client of HAProxy sees the change. The script rewrites the file, checks it and reloads HAProxy.`,
  },
  'list-sync': {
    title: 'One change in a long list',
    about: `\`confetctl apply --prune --drain --follow\` gets lists of 4,000 servers, of which one comes and goes. We add up the processor time of that command, the daemon and HAProxy, and compare it with the same script. The second row includes confetd's drain, which the script doesn't have.`,
  },
  rollouts: {
    title: 'Rollouts in Docker and Consul',
    about: `We run the examples for [Docker](../examples/docker/README.md) and [Consul](../examples/consul/README.md), and count the requests that fail. Clients send 20 requests a second, half of them POSTs.

A container finishes its requests at SIGTERM. In the first row, the old container is stopped when the new one is in use. The other rollouts don't wait for confetd: each restart follows the previous one at once, and Consul's old instances stop 1 s after they are deregistered.`,
  },
  render: {
    title: 'Rendering',
    about: `The first rows measure from writing a key until a file of 20 keys is replaced, without a check or a reload. The one-shots write 500 upstreams with a loop for each, which is [slow in confd](#one-change-in-a-large-file), from a Go template (\`.tmpl\`) or a Handlebars template (\`.hbs\`).

The remaining rows show whether other templates delay a change, whether a slow template delays the store, and whether unrelated keys slow down \`getvs\`. That function is measured in the benchmark's own process.`,
  },
  'large-file': {
    title: 'One change in a large file',
    about: `We change one of 10,000 keys, and measure until the file is replaced. The ratio depends on the template, because confd searches all keys for each loop. One template has a loop for each of 500 upstreams, and the other has one loop over all keys.`,
  },
  'slow-disk': {
    title: 'Many files on a slow disk',
    about: `We imitate a cloud volume by delaying each sync. Any number of them can overlap, whereas a real volume also limits their rate. confd syncs nothing, but reloads after each file.`,
  },
  fork: {
    title: 'The maintained fork of confd',
    about: `These rows repeat measurements of other sections against [abtreece/confd](https://github.com/abtreece/confd), with its default settings. confetd is measured again beside it, so compare the ratios with those of other sections, not the times. The memory is that of one process each. The second table has the bad changes. We haven't tried the slips and the correct operations with the fork.`,
  },
  scale: {
    title: 'Ten thousand files',
    about: `With \`for_each\`, confetd renders a file for each item. We measure from writing a key until its file is written, among 100 files and among almost 10,000 that share one reload command. Rows that end in “of 100” divide the second result by the first. For the last rows, we restart the daemon and change a key as soon as the store responds.`,
  },
  sites: {
    title: 'One site among a thousand',
    about: `We run [the example with many sites](../examples/many-sites/README.md), with a certificate for each site. The processor time leaves out nginx and \`nginx -t\`, which always read all sites. A *change* is measured until six seconds after the reload, and a *check* is \`confetctl apply --dry-run\`. Among 1,000 sites, a garbage collection makes some changes cost two to four times the median.

For the broken site, one transaction changes 128 sites, and we count nginx's reloads. The last rows are from a cluster of three without nginx, in which one member has 3,000 more files than the others.`,
  },
  hooks: {
    title: 'Hooks',
    about: `We compare a hook with \`etcdctl watch -- sh -c …\` on etcd, which starts a shell for each change. The first row measures from writing a key until the command has written the value to a file. For the second, 20 clients put 500 values, and the hook has \`batch = true\`.

In a *burst*, 200 changes are delivered one by one. We count the processor time of etcdctl, \`confetctl exec-watch\` or the daemon, including their shells. The daemon's time also includes its store, and a synced write after each change. etcdctl has no webhooks, so it starts a shell in that row too.`,
  },
  fleet: {
    title: 'A thousand hosts',
    about: `We connect hosts to one etcd, and count requests and bytes rather than time. The rows about *growth* show how much a put adds to etcd's database, with a process of confetd for each host.

For the other rows, 500 hosts share one process. Each has its own connection and runs confetd's real code, but its disk, service and commands are simulated. A host reports 2,000 files and renders two. As in the starters, its resources have no \`keys\`. The rollout has \`parallel = 1\`. These hosts delay each other, so their timeouts are much longer than real ones.

*Requests* are the gRPC messages that etcd receives, and *events* are the changes that it sends to watchers. *Heartbeats* renew leases and check watches; they are counted, but not sent.

The last column is calculated in proportion to the number of hosts, not measured. The table leaves out etcd's processor time, a part of which grows with the square of that number.`,
  },
  kv: {
    title: 'Puts, ranges and transactions',
    about:
      'A single member holds 10,000 keys with values of 256 bytes. Each client sends its next request when it has the response to the previous one. A *linearizable* range, the default, first confirms that the member has the latest data. A *serializable* range skips that step.',
  },
  'new-clients': {
    title: 'New clients of a busy member',
    about: `When a member fails, all its clients move to another member at once. To imitate that, we keep a member as busy as we can, and measure until 100 new clients have each connected and read a key.`,
  },
  'large-reads': {
    title: 'Large reads',
    about:
      'Each client repeatedly reads 1,000 keys with values of 5,000 bytes in one request. The processor time is given per MB.',
  },
  footprint: {
    title: 'Footprint',
    about: `Part of confetd's cost is Node.js itself, so the last column shows a Node.js that runs no code. The one-shots and the put are measured from the start of the process to its exit. A one-shot renders a Go template with two keys, from environment variables unless the row says otherwise. The last row measures a daemon's first start, until all files exist.

The idle programs have rendered one file, and are measured for 60 s after 130 s of rest. A *member that renders* also runs the store, so we compare it with etcd and confd together. A *render-only host* gets its keys from another process, as confd does. [A design decision](../docs/decisions/0035-performance.md) explains these costs.`,
  },
  memory: {
    title: 'A busy member and a large environment',
    about:
      'A new member gets 10,000 puts from 100 clients, and then 40,000 from 1,000. The variables are as many as Kubernetes sets for 150 services.',
  },
  tls: {
    title: 'TLS',
    about: 'Clients send the same puts over unencrypted (“plain”) connections and over TLS.',
  },
  users: {
    title: 'Users',
    about:
      "These rows show what authentication costs. “× open” divides the processor time of a logged-in user's put by the time with authentication turned off. “× without” is the share of its usual rate of puts that the server keeps while somebody on the same host tries 200 wrong passwords a second. etcd has no figure there, because its puts time out.",
  },
  watch: {
    title: 'Watches',
    about: `One client writes a key 500 times, and 500 watchers receive the events, each on its own stream. The processor time is given per event and watcher. The last two rows measure from a single put until the last watcher has seen it.`,
  },
  v2: {
    title: 'Clients of the v2 API',
    about:
      "confetd also serves etcd's old HTTP API, v2. We compare it with an older etcd, because etcd 3.6 no longer has that API. In the last two rows, clients wait for a change with `?wait=true`. These rows show the memory for each client, and the processor time of a put divided by the time without waiting clients.",
  },
  million: {
    title: 'A million keys',
    about:
      "We write a million keys to a single member, measure its memory, and restart it. A start ends when the first read succeeds. etcd's start includes a random wait of up to a second before it elects itself leader.",
  },
  cluster: {
    title: 'Clusters of three',
    about: `The clients are either spread over all members or all connected to the leader. The processor time is the total of the three members, and the memory is that of the largest one.`,
  },
  failures: {
    title: 'Failures in a cluster of three',
    about: `We cause three failures:
- The leader is killed, and we measure until a write succeeds again. The unit is the election timeout: the time that members wait for a silent leader before they elect another.
- A member returns after it has missed a million keys. We measure how long it needs to catch up, and how that delays other clients' puts.
- A member other than the leader (a follower) stays down. We measure how the leader's memory and its log of writes grow meanwhile.`,
  },
} as const satisfies Record<string, Section>;

export type SectionName = keyof typeof SECTIONS;

export function hasSection(part: string): part is SectionName {
  return Object.hasOwn(SECTIONS, part);
}
