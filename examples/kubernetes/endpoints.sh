#!/usr/bin/env bash
# Prints the ready endpoints of all services in a namespace that have a port of the given name, as one line for
# `confetctl apply --follow`. Prints the list again after each change and every 10 s, and exits if Kubernetes doesn't
# answer.
set -euo pipefail
namespace=${1:?usage: endpoints.sh NAMESPACE [PORT_NAME]} port=${2:-}
url="/apis/discovery.k8s.io/v1/namespaces/$namespace/endpointslices?labelSelector=kubernetes.io/service-name"

request() { timeout --foreground --verbose 15 kubectl get --raw "$1"; }

# `kubectl get --watch` begins with one slice at a time, which would give partial lists.
# So read all slices at once, and watch for 10 s from exactly that version.
events() {
  while true; do
    list=$(request "$url")
    echo "$list"
    version=$(jq -er .metadata.resourceVersion <<<"$list")
    request "$url&watch=true&timeoutSeconds=10&resourceVersion=$version"
    sleep 0.1
  done
}

events | jq -nc --unbuffered --arg port "$port" '
  # A missing "ready" means ready. A key is named after its address, so duplicates become one key.
  def servers: [
    select(.addressType != "FQDN")
    # Whoever writes a slice chooses its label, which need not be the name of a service.
    | (.metadata.labels["kubernetes.io/service-name"] | select(test("\\A[a-z0-9][a-z0-9-]*\\z"))) as $service
    | (.ports[]? | select((.name // "") == $port) | .port | numbers) as $number
    | .endpoints[]? | select(.conditions.ready != false and .conditions.terminating != true) | .addresses[0]
    | {"/services/\($service)/\(.):\($number)":
        (if contains(":") then "[\(.)]:\($number)" else "\(.):\($number)" end)}
  ] | add;

  def slice: {(.metadata.name): servers};

  foreach inputs as $event ({};
    if $event.kind == "EndpointSliceList" then [$event.items[]? | slice] | add // {}
    elif $event.type == "DELETED" then del(.[$event.object.metadata.name])
    elif $event.type == "ERROR" then "\($event.object.message)\n" | halt_error(1)
    else . + ($event.object | slice) end;

    add // {})'
