#!/usr/bin/env bash
# Prints the ready endpoints of a service as one line of JSON, and again after each change.
set -euo pipefail
namespace=${1:-} service=${2:?usage: endpoints.sh NAMESPACE SERVICE [PORT_NAME]} port=${3:-}
url="/apis/discovery.k8s.io/v1/namespaces/$namespace/endpointslices?labelSelector=kubernetes.io/service-name=$service"

# `kubectl get --watch` begins with one slice at a time, which would give partial lists.
# So read all slices at once, and watch from exactly that version.
list=$(kubectl get --request-timeout 30s --raw "$url")
version=$(jq -er .metadata.resourceVersion <<<"$list")
exec < <(echo "$list" && exec kubectl get --raw "$url&watch=true&resourceVersion=$version")
trap 'kill $! 2>/dev/null || true' EXIT

jq -nc --unbuffered --arg service "$namespace/$service" --arg port "$port" '
  def fail(reason): "\($service): \(reason)\n" | halt_error(1);

  # A missing "ready" means ready. A key is named after its address, so duplicates become one key.
  def servers($number): [
    select(.addressType != "FQDN") | .endpoints[]?
    | select(.conditions.ready != false and .conditions.terminating != true) | .addresses[0]
    | {"/services/web/\(split(":") | join("_"))-\($number)":
        (if contains(":") then "[\(.)]:\($number)" else "\(.):\($number)" end)}
  ] | add // {};

  # The servers of a slice, or null if its endpoints lack the port.
  def slice: {(.metadata.name): (
    if .endpoints | length == 0 then {}
    else servers(.ports[]? | select((.name // "") == $port) | .port | numbers) // null end)};

  foreach inputs as $event ({};
    if $event.kind == "EndpointSliceList" then [$event.items[]? | slice] | add // {}
    elif $event.type == "DELETED" then del(.[$event.object.metadata.name])
    elif $event.type == "ERROR" then fail($event.object.message)
    else . + ($event.object | slice) end;

    if length == 0 then fail("no EndpointSlices: check the namespace and the name")
    elif any(. == null) and all(length == 0) then fail("no ready endpoint has a port named \"\($port)\"")
    else add end)'
wait $!
