#!/usr/bin/env bash
# For the trial only: lists a port of this machine as an endpoint of the service "web", as Kubernetes does for a pod.
set -euo pipefail
port=${1:-} ready=${2:?usage: demo-endpoint.sh PORT true|false}
# Kubernetes accepts no loopback address.
read -r address _ < <(hostname -I)
kubectl apply -n confetd-demo -f - <<YAML
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: web-$port, labels: { kubernetes.io/service-name: web } }
addressType: IPv4
ports: [{ name: http, port: $port }]
endpoints: [{ addresses: [$address], conditions: { ready: $ready } }]
YAML
