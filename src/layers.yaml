# What may import what in src/. `npm run check` enforces this file with .ci/layers.ts, also for types and dynamic imports.
#
# Two rules hold everywhere:
# - A directory with an index.ts is a module. Code outside a module imports only its index.ts, and code inside never does.
#   The exceptions are at the end of this file.
# - Directories don't import each other in a circle.

# The contents of a directory, from the top layer to the bottom. An entry imports only from the rows below its own.
layers:
  ./:
    - main/ ui/
    - config/
    - cli/ server/
    - fleet/
    - store/ render/
    - services/ templates/
    - backends/
    - client/ grading/
    - proto/
    - lib/

  cli/:
    - index.ts
    - confetctl/ status-lines.ts
    - output/ completion.ts progress.ts
    - command-set.ts peer-urls.ts srv-discovery.ts version.ts
    - exit-error.ts width.ts

  cli/confetctl/:
    - run.ts
    - help.ts local-daemon.ts
    - registry.ts
    - commands/ etcdctl-v2/
    - change/
    - drain/
    - wait/
    - keys/
    - hosts/
    - files/
    - invocation/

  server/:
    - index.ts proxy/
    - lazy.ts
    - client-api.ts local-api.ts peer-api.ts render-api.ts
    - admin-group-gate.ts json-gateway/ v2-http/ peers/ metrics/
    - grpc/
    - listener/
    - http2/
    - http/
    - methods/
    - problems/
    - authorization/
    - connection/ metrics-registry/

  fleet/:
    - index.ts
    - daemon/
    - private-writer.ts
    - permissions.ts
    - hooks/ list-syncs/ registration/ rollout/ turns/
    - requests/
    - hosts/ queue/
    - leases/ records/
    - api.ts keys.ts subtree-ranges.ts

  store/:
    - index.ts snapshot/
    - member/
    - raft/ wal/ transport/ v2/
    - auth/ cluster/ lease/
    - mvcc/

  store/member/:
    - index.ts
    - start.ts root-password.ts
    - member.ts open-storage.ts peer-handler.ts
    - member-service.ts options.ts halt.ts
    - tasks/
    - services/
    - consensus/ peers/
    - directory/
    - apply/
    - log/

  render/:
    - index.ts
    - session.ts
    - daemon.ts once.ts config-reloader.ts
    - prediction/
    - daemon/ preview/
    - wiring.ts
    - status/
    - reconcile/ hooks/ releases/
    - desired/
    - disk/
    - model/
    - confdir/ key-loss/

  render/desired/:
    - index.ts
    - evaluator.ts lookup-poller.ts
    - file/
    - edit-window.ts key-guard.ts lookup-guard.ts output-format.ts pauses.ts snapshot.ts
    - near-miss.ts
    - lists.ts
    - definitions/ certificates/
    - sensitive/
    - keys/
    - deps.ts drift.ts guards.ts input-secrecy.ts inputs.ts visible-keys.ts

  services/:
    - index.ts
    - services.ts command.ts lazy.ts
    - activation/ supervisor/ without-proc.ts
    - service.ts
    - plan/ observation/
    - drivers/
    - proof/ drain/
    - control/
    - check/
    - process/ recipe/ report/ readiness.ts
    - os/
    - types.ts

  services/drivers/:
    - select.ts
    - haproxy/ nginx/ recipe/
    - empty-backend.ts links.ts references.ts served-names.ts
    - driver.ts

  services/drivers/haproxy/:
    - driver.ts
    - backend-checks.ts planner.ts readiness.ts shadowing.ts startup-settings.ts stopping.ts strategy.ts warnings.ts
    - runtime/
    - configuration/

# Directories that may import less than the layers allow: besides lib/, only the modules that are named here, with their
# parts. A directory without a line follows the line of the nearest directory around it.
only:
  ui/: fleet/ render/ backends/ grading/ proto/
  config/: cli/ server/ store/ render/ services/ backends/ client/ grading/ proto/
  cli/: fleet/ render/ services/ backends/ client/ grading/ proto/
  fleet/: render/ services/ backends/ client/ grading/ proto/

  server/: store/ grading/ proto/
  # The protocols call the method table, never the member behind it.
  server/grpc/: store/auth/ store/mvcc/ proto/
  server/http/: store/auth/ grading/ proto/
  server/json-gateway/: store/auth/ proto/

  store/: store/ proto/
  store/snapshot/: store/member/ store/cluster/ store/mvcc/ proto/
  store/raft/: proto/
  store/wal/: proto/
  store/transport/: store/cluster/ proto/
  store/v2/: store/auth/ store/lease/ store/mvcc/ proto/

  render/: render/prediction/ render/daemon/ render/status/ render/reconcile/ render/hooks/ render/desired/ render/disk/ render/model/
    render/releases/ render/confdir/ templates/ render/key-loss/ services/ backends/ grading/ proto/
  render/prediction/: render/daemon/ render/preview/ render/status/ render/reconcile/ render/desired/ render/disk/
    render/model/ render/confdir/ services/ backends/ grading/ proto/
  render/preview/: render/status/ render/reconcile/ render/desired/ render/disk/ render/model/ render/confdir/
    templates/ services/ backends/ grading/ proto/
  render/daemon/: render/status/ render/reconcile/ render/desired/ render/model/ render/confdir/ render/key-loss/
    services/ backends/ proto/
  render/reconcile/: render/ services/ templates/ backends/ proto/
  render/releases/: render/desired/ render/disk/ render/model/ render/confdir/
  render/hooks/: render/model/ render/confdir/ render/key-loss/ backends/
  render/desired/: render/ services/ templates/ backends/ proto/
  render/disk/: render/model/ render/confdir/ services/
  render/model/: render/confdir/ services/ grading/ proto/
  render/confdir/: services/
  render/key-loss/: backends/

  services/: lib/
  templates/: backends/
  backends/: client/ proto/

# These import none of Node.js's built-in modules, because time, randomness and I/O are passed in.
pure:
  - store/raft/

exceptions:
  # Code outside the module may import these files directly.
  public:
    - proto/generated/
  # The modules within these directories import each other's files directly, and never an index.ts.
  direct:
    - lib/
