interface Section {
  readonly title: string;
  /** What is measured. */
  readonly about: string;
}

/** The sections of docs/benchmarks.md: one for each part of the benchmark, in the order in which they run. */
export const SECTIONS = {
  'bad-changes': {
    title: 'Bad changes',
    about: `What happens if a key has a value that breaks the service? Each program renders the configuration of HAProxy or nginx. We then write a key that adds a syntax error, the name of a missing file, or a port that another process is using.

Next we imitate a reboot: we stop the service, restart the program with the bad key still stored, and start the service. “Can’t start again” means that this start fails, because the broken file was left on the disk. With a taken port, the start fails only while the other process still uses the port. “The program exits” means that no further change is applied until somebody restarts it. If the rounds had different outcomes, the cell lists each one.

confetd uses its built-in support for both services. confd checks the new file with \`haproxy -c\` or \`nginx -t\` and then reloads the service, as its documentation suggests. consul-template has no check, so it only reloads. The reload commands come from Debian’s systemd units. confetd reads the keys from its own store, confd from etcd, and consul-template from Consul.`,
  },
  slips: {
    title: 'Ordinary slips',
    about: `Most bad changes are slips, such as a misspelled name or a forgotten unit, and many of them pass the service’s check. We make slips in keys, templates, resources and environment variables, each in a fresh setup that we have just seen working. **The list is our own,** and another list would give another ratio. We wrote [the list](../bench/operator/slips.ts) before we tried any of it, and publish every row. In the first run, 10 slips did silent harm with confetd and 19 with confd, a ratio of 0.53. We then changed confetd for three of them: the deletion of all servers, the misspelled key with a default, and the timeout without a unit, for which the template now uses the new type \`duration\`.

[The setups](../bench/operator/slip-setups.ts) extend the examples of our README and guides. confetd has a \`service\`, and reads values with the [validating functions](reference/templates.md#untrusted-keys). It has no \`probe\` or \`min_entries\`, and its commands have neither \`--check\` nor \`--strict\`. confd watches etcd, reads values with \`getv\`, \`gets\` and \`getvs\`, and has \`nginx -t\` or \`haproxy -c\` as its \`check_cmd\`. Both read a switch with \`parseBool\`.

The first half of a cell says whether clients were harmed. After the slip, we send real requests, which must all get the right answer. Among them are an upload of 2 MB and a page that takes 200 ms. Where “the API moves”, we store its new address and stop the old server. The starting program must get the intended settings; it refuses an empty value or a malformed number by itself. A program that doesn’t start counts as harm.

**Each row with a load balancer ends with a move of all servers,** because keeping the old file is safe only until then. One transaction gives their keys new addresses, or stores the keys again if all have been deleted. We then stop the old servers and repeat the requests. Nobody has corrected the slip, so a file that has stopped following its keys does harm “after the move”.

The second half says whether the operator was told:
- For confetd, only the command counts: \`confetctl put --wait\` or \`del --wait\`, or \`confetctl wait --local\` after an edit. *Error* means an exit code other than 0, and *warning* a printed warning with exit code 0.
- confd has no command that waits, so we count every error or warning that it logs at its default level, as if the operator read the log after each change. We restart confd after each edit.
- For the starting program, the exit code and the output of the whole entrypoint count.
- What the move prints counts too, unless clients were harmed before it.

*Silent harm*, in bold, is harm with neither an error nor a warning. Each bold cell of confetd is a loss: the value or template is valid, but isn’t what the operator meant. confetd also loses the rows in which only its own clients are harmed. It writes a list without the deleted or invalid servers, even if none is left, where confd’s check rejects the file or HAProxy tolerates the value. [\`min_entries\`](reference/conf.d.md#min_entries), [\`probe\`](reference/conf.d.md#probe) and \`put --check\` exist for such cases. If two resources have the same \`dest\`, confd’s result depends on which it writes last.`,
  },
  operations: {
    title: 'Correct operations',
    about: `A guard against slips can also stand in the way of correct work. Here an operator does ordinary work of the first year, and makes no mistake. **This list is our own too.** We wrote [the list](../bench/operator/operations.ts) before we ran it, and publish every row. After the first run, we made two rows harder, the merged files and the wiped store, because they passed without testing what they were meant to. The list isn’t a random sample: we included the operations that we knew confetd had once obstructed or still obstructs. A value that a template rejects is a slip, and belongs to the section above. The correct work nearest to it is here: a new site’s two required keys are stored one after the other, so that its template can’t be rendered in between.

The method is that of the slips, with [other setups](../bench/operator/operation-setups.ts). We check the answers that clients get, or else the files that were written, and each row with a load balancer ends with the same move of all servers. confetd has its default settings, except for \`keep_expired\` where servers have leases. The one-shots read a file of keys, and those of confetd have a state directory. confd runs \`nginx -t\` when a file is in place, and then reloads. It can’t drain or pause, and has no hooks. So we delete the key, remove the resource, and use a \`reload_cmd\` that reads a rendered list.

If something is wrong and a daemon is running, we wait for 70 s, which includes the scan that confetd makes each minute. If it is right by then, it was wrong “for a while”. Otherwise it is *wrong until somebody intervenes*, and the cell is bold. The second half of a cell has the most severe message of all steps, including the move. An error can be true of a state in between, such as a template whose keys come next.

**Each bold cell of confetd is a loss.** Its [guards](explanation/life-of-a-file.md#guards-against-lost-keys) keep the old file where correct work looks the same as an accident: a wiped or restored store looks like the wrong store, a replaced list like a misspelled one, and an empty list like keys that are lost or not yet stored. Handlebars templates also fail if they could mean two things, as with an \`#if\` of the value \`off\`. The file then stops following its servers until somebody accepts the change or edits the template.`,
  },
  reloads: {
    title: 'From a put to the clients',
    about: `We measure from writing a key until a client of HAProxy or nginx sees the change. confetd and confd have the same templates, and each manages its own instance of the service, without systemd. confetd uses its own store, and [changes HAProxy without a reload](reference/services.md#haproxy-without-a-reload) where it can. confd uses etcd; it runs \`haproxy -c\` or \`nginx -t\` once and then reloads the service: nginx with a signal, and HAProxy through its master socket. The columns “reloads” and “failed requests” show the totals of all rounds, first for confetd and then for confd.

The large HAProxy has 500 backends of ten servers, 300 certificates and a map of 10,000 lines. Each of its servers has a connection limit (\`maxconn\`), but the load is too light for requests to queue. The small HAProxy has 100 backends of two servers, and its changes arrive at a fixed rate, even if earlier ones are unfinished. No server has a health check. A server is *disabled* with the keyword \`disabled\`; together with \`maxconn\`, a weight of 0 would need a reload. A server is *replaced* by a server with another name, and it *moves* when only its address changes.

The sites of nginx are in one included file, and each has an upstream and a certificate. Where confetd renews ten certificates, confd renews only one, because it would check and reload for each of them.

Finally, confetd gets a change that would break the same file. “Not affected” means that confetd logged the reason, no request failed, and the service could be restarted afterwards.`,
  },
  'long-requests': {
    title: 'Changes of servers during long requests',
    about: `After a reload, nginx keeps its old worker processes until their requests have ended. We measure whether changes still arrive promptly while such workers accumulate. nginx has four servers, and every 600 ms we replace the address of one of them. confetd and confd have the same settings as for the bad changes.

Clients send 500 requests a second, each over a new connection. Five times a second, they also start a request that takes 10 minutes, like a WebSocket or a large download. These requests outlast the measurement, so no old worker can exit, and each reload adds a worker. The workers’ memory is their proportional set size, which counts shared pages once.

“New server in use” is the time from the change of the key until a request reaches the new server, or a later replacement of that server. Requests and times cover all rounds together; the other figures are medians of the rounds. Each round ends with a syntax error, while the old workers still run. “Not affected” means that no request failed, and that nginx then started again with the file on the disk.`,
  },
  deployment: {
    title: 'A rolling deployment',
    about: `We replace 20 application servers one by one, and count the requests that fail. The servers exit immediately on SIGTERM. They are behind two load balancers, nginx and HAProxy, which don’t retry requests. The store is a separate process: confetd, or etcd for confd.

Clients send 500 requests a second, each over a new connection. Twice a second, they also start a request that takes 10 s, an upload that takes 8 s, and a connection that stays silent for 3 s before its request. Other clients reuse their connections, with HTTP/1.1 and HTTP/2. If such a connection is closed without a response, we count the request as cut by a reload, because reloads [close idle connections](how-to/deploy.md#what-a-reload-does-to-idle-clients).

In the first two rows, confetd [drains each server](how-to/deploy.md): it waits until the server’s requests have ended. In the other rows, the server is stopped 2 s after its key is deleted. The delay is the time from the last request that could reach a server until that server has exited, including \`register\` if it is used. Two rows are measured at a time, so the machine is busy, and the kernel lists about 65,000 connections.

In the second table, one load balancer switches four times between two pairs of servers, under the same load. Each switch needs a reload. A long request to another server keeps the old worker process running, so HAProxy also keeps its idle connections to the old servers.`,
  },
  kubernetes: {
    title: 'Endpoints from Kubernetes',
    about: `We run [the Kubernetes example](../examples/kubernetes/README.md) with 4,000 endpoints, of which one comes and goes. We measure from the request to Kubernetes until a client of HAProxy sees the change. The script that confetd is compared with rewrites the file, checks it and reloads HAProxy.`,
  },
  'list-sync': {
    title: 'One change in a long list',
    about: `\`confetctl apply --prune --drain --follow\` gets lists of 4,000 servers, of which one comes and goes. We add up the processor time of that command, of the daemon with its store, and of HAProxy. The script that confetd is compared with rewrites the file, checks it and reloads HAProxy. The second row includes what follows the change, such as confetd’s drain, which the script doesn’t have.`,
  },
  'long-list': {
    title: 'Applying 100,000 keys',
    about: `\`confetctl apply --prune\` gets a JSON file of 100,000 keys that the store already has. Both rows show processor time. The first compares the store’s work with that for one \`get --prefix\` of the same keys. The second compares a file that has spaces, as Python writes it, with a compact one.`,
  },
  rollouts: {
    title: 'Rollouts in Docker and Consul',
    about: `We run the examples for [Docker](../examples/docker/README.md) and [Consul](../examples/consul/README.md), and count the requests that fail. Clients send 20 requests a second, half of them POSTs.

A container finishes its requests at SIGTERM. In the first row, the old container is stopped when the new one is in use. The other rollouts don’t wait for confetd: each restart follows the previous one at once, and Consul’s old instances stop 1 s after they are deregistered.`,
  },
  render: {
    title: 'Rendering',
    about: `The first rows measure from writing a key until the file is replaced, for a file of 20 keys and one of 10,000. No check or reload runs. The one-shots write a file with 500 upstreams, from a Go template (\`.tmpl\`) or a Handlebars template (\`.hbs\`), which confd doesn’t support.

The remaining rows measure only confetd. They show whether other templates delay a change, whether a slow template delays the store, and whether unrelated keys slow down the template function \`getvs\`. The rows of \`getvs\` call the template engine inside the benchmark’s own process, on the installed Node.js.`,
  },
  scale: {
    title: 'Ten thousand files',
    about: `With \`for_each\`, confetd renders one template into a file for each item, such as a site; confd can’t do that. We measure from writing a key until its file is written, among 100 files and among almost 10,000 that share one reload command. Rows that end in “of 100” divide the second result by the first. The processor time includes the daemon’s store.

For the last rows, we restart the daemon and change a key as soon as the store responds, while the daemon is still comparing its files with the keys.`,
  },
  sites: {
    title: 'One site among a thousand',
    about: `We run [the example with many sites](../examples/many-sites/README.md) with nginx, and give each site its own certificate. The processor time is that of the daemon with its store. It leaves out nginx and \`nginx -t\`, which always read all sites. A *change* is measured from a put until six seconds after the reload, and a *check* is \`confetctl apply --dry-run\`. Rows with the unit × are the median of each round's ratio. Among 1,000 sites, some changes cost two to four times the median, because a full garbage collection falls into their six seconds.

For the broken site, one transaction changes 128 sites, and gives one an invalid parameter. We count the reload signals that nginx gets until six seconds after the other 127 are in place.

The last rows are from a cluster of three, without nginx. All members render the file that changes, and one has 3,000 more. We compare that member with the mean of the other two, including the reports that they publish.`,
  },
  waits: {
    title: 'Waiting for one file among thousands',
    about:
      'We measure the processor time of the daemon, including its store, for a change that affects one file. In the first two rows, a client waits until the change is applied, as `confetctl put --wait` does. In the others, a command (a hook) runs after the file is written. Rows that end in “of 100” divide the time with 5,000 unrelated files by the time with 100.',
  },
  monitoring: {
    title: 'Scrapes and health checks',
    about:
      'We measure the processor time of the daemon, including its store, for one request. All files belong to one `for_each`, and are up to date. Rows with the unit × divide the time with 2,100 files by the time with 10; our targets are 3.5 for `/metrics`, and 2 for `/readyz/render`. The last row counts how often the daemon’s threads wake in the 15 seconds after these requests, which include a garbage collection.',
  },
  hooks: {
    title: 'Hooks',
    about: `A hook is a command that confetd runs when keys change. We compare a hook on confetd’s own store with \`etcdctl watch -- sh -c …\` on etcd. The first row measures from writing a key until the command has written the value to a file, with 20 ms between the puts.

For the second row, 20 clients put 500 values, and we measure until the last value is in a file. etcdctl starts a shell for each change. With \`batch = true\`, confetd passes all waiting changes to one run, and saves its position after each run. Nearly all of confetd’s time is spent on the puts themselves.

In the other rows, two transactions change 100 keys each, and each change is delivered on its own, which is the default. We count the processor time of etcdctl, \`confetctl exec-watch\` or the daemon, including their shells. The daemon’s time also includes its store, and a synced write of the hook’s position after each change. etcdctl has no webhooks, so it starts a shell in that row too. The webhook’s receiver isn’t counted, and our target for its ratio is at most 4.`,
  },
  fleet: {
    title: 'A thousand hosts',
    about: `How much load do many hosts put on their store? We connect hosts to an etcd on the same machine, and count requests and bytes rather than time. On a busy machine some counts are higher, because hosts report changes that stay pending.

The rows about *growth* show how much a put adds to the used pages of etcd’s database, without compaction, as the mean of several puts. For these rows, each host is a process of confetd, with one file for each site.

For the other rows, 500 hosts share one process. Each host has its own connection, and runs confetd’s real code for rendering, hooks, reports, waits and rollouts. Its disk, its service and the commands that it runs are simulated. A host reports 2,000 files, but renders only two. We control the hosts with the real confetctl, and the rollout has \`parallel = 1\`.

*Requests* are the gRPC messages that etcd has received, including the reports that a change causes. *Events* are the changes that etcd has sent to watchers. *Heartbeats* are the messages with which a host renews its leases and checks its records and watches, whether or not anything changes. The benchmark counts heartbeats separately, and doesn’t send them to etcd.

Hosts that share a process delay each other, so they get more time than real ones: leases last a day, pings and requests may take 15 minutes, and the timers of a hook's lock are ten times as long. The hook takes 50 ms. With the real timers, a later run that takes over a second costs about 17 requests and events for each host instead of 10.

The measurement fails if the connection of a host breaks. It ends with a change that the service rejects: \`put --wait\` must fail, only one host may try the change, and every host must keep its good file, on disk and in its service.

The last column is calculated, not measured: it scales each figure in proportion to the number of hosts. The table leaves out etcd's processor time, a part of which grows with the square of that number: to find a host's predecessor in a queue, etcd counts the entries ahead of it, which is 50 million steps through its index when 10,000 hosts join. A rollout of one host at a time also takes ten times as long, so that many hosts need a higher \`parallel\`.`,
  },
  kv: {
    title: 'Puts, ranges and transactions',
    about:
      'A single member holds 10,000 keys with values of 256 bytes. Each client sends its next request when it has the response to the previous one. A *linearizable* range, the default, first confirms that the member has the latest data. A *serializable* range skips that step.',
  },
  'new-clients': {
    title: 'New clients of a busy member',
    about:
      'When a member fails, all its clients move to another member at once. To imitate that, we keep a member as busy as we can, and then let 100 new clients connect and read a key. We measure until the last new client has its answer. Finally, the member gets a put that is too large. It must refuse the put and keep serving the old value, also after it has been killed and started again.',
  },
  'large-reads': {
    title: 'Large reads',
    about:
      'Each client repeatedly reads 1,000 keys with values of 5,000 bytes in one request. The processor time is given per MB.',
  },
  footprint: {
    title: 'Footprint',
    about: `This section shows how long confetd takes to start, and what it uses while idle. Part of that cost is Node.js itself, so the last column shows a Node.js of the same version that runs no code.

The one-shots and the put are measured from the start of the process to its exit. A one-shot renders a small Go template with two keys, which come from environment variables unless the row says otherwise. In the last row, a daemon starts for the first time with 1,000 templates, each with its own keys, and we measure until all files exist. confetd and confd use the same etcd and the same flags, and we check each result.

The idle programs have rendered one file. A *member that renders* also runs the store, so we compare it with etcd and confd together. A *render-only host* gets its keys from another process, as confd does. We wait for 130 s, until Node.js has freed the memory that it needed to start, and then measure for 60 s. A wake-up is a voluntary context switch of any thread; wake-ups are a cost, so fewer are better. The idle programs of three rounds run at the same time, and the other rows are measured during the wait.

[A design decision](decisions/0035-optimizations-that-we-rejected.md) lists what we have tried to lower these costs.`,
  },
  tls: {
    title: 'TLS',
    about: 'Clients send the same puts over unencrypted (“plain”) connections and over TLS.',
  },
  users: {
    title: 'Users',
    about:
      'These rows show what authentication costs. “× open” divides the processor time of a logged-in user’s put by the time with authentication turned off. “× without” is the share of its usual rate of puts that the server keeps while somebody on the same host tries 200 wrong passwords a second. etcd has no figure there, because its puts time out.',
  },
  watch: {
    title: 'Watches',
    about:
      'A watcher is a client that receives an event whenever a key changes. One client writes a key 500 times, and 500 watchers receive the events, each on its own stream. The processor time is given per event and watcher. The last two rows measure from a single put until the last watcher has seen it.',
  },
  v2: {
    title: 'Clients of the v2 API',
    about:
      'confetd also serves etcd’s old HTTP API, v2. We compare it with an older etcd, because etcd 3.6 no longer has that API. In the last two rows, clients wait for a change with `?wait=true`. These rows show the memory for each client, and the processor time of a put divided by the time without waiting clients.',
  },
  million: {
    title: 'A million keys',
    about:
      'We write a million keys to a single member, measure its memory, and restart it. A start ends when the first read succeeds. etcd’s start includes a random wait of up to a second before it elects itself leader.',
  },
  cluster: {
    title: 'Clusters of three',
    about:
      'Three members and their clients share one machine. The clients are either spread over all members or all connected to the leader, the member that puts the writes in order. The processor time is the total of the three members, and the memory is that of the largest one.',
  },
  failures: {
    title: 'Failures in a cluster of three',
    about: `We cause three failures:
- The leader is killed, and we measure until a write succeeds again. The unit is the election timeout: the time that members wait for a silent leader before they elect another.
- A member returns after it has missed a million keys. We measure how long it needs to catch up, and how that delays other clients’ puts.
- A member other than the leader (a follower) stays down. We measure how the leader’s memory and its log of writes grow meanwhile.`,
  },
} as const satisfies Record<string, Section>;

export type PartName = keyof typeof SECTIONS;
