#!/bin/sh
# Replaces the pods that do not run the newest settings of the StatefulSet, one at a time.
#   restart.sh [NAMESPACE]
# A pod that is ready is evicted, not deleted, so the disruption budget refuses it while another member is not ready.
set -eu
namespace=${1:-raft}
get() { kubectl get -n "$namespace" "$1" -o "jsonpath={$2}" 2>/dev/null || true; }
isReady() { [ "$(get "$1" '.status.conditions[?(@.type=="Ready")].status')" = True ]; }
# Unlike `! isReady`, it is false if the request fails.
isDown() {
    ready=$(kubectl get -n "$namespace" "$1" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}') &&
        [ "$ready" != True ]
}
isNew() { [ "$(get "$1" .metadata.labels.controller-revision-hash)" = "$revision" ]; }
await() {
    echo "waiting for $1"
    until isNew "$1" && isReady "$1"; do sleep 2; done
}
evict() {
    printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}}' "$1" |
        kubectl create -f - --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" >/dev/null
}

kubectl wait -n "$namespace" statefulset/raft --for="jsonpath={.status.observedGeneration}=$(get statefulset/raft .metadata.generation)"
revision=$(get statefulset/raft .status.updateRevision)
pods=$(kubectl get pods -n "$namespace" -l app.kubernetes.io/name=raft -o name)
# Pods that are not ready come first; the budget would refuse them. If none is ready they go all at once, because none can get
# ready without a majority. Otherwise the majority may need them, as it needs one of two pods with a broken link.
up=$(for pod in $pods; do if isReady "$pod"; then echo "$pod"; fi; done)
down=$(for pod in $pods; do if isDown "$pod"; then echo "$pod"; fi; done)
for pod in $down; do
    if ! isNew "$pod" && isDown "$pod"; then kubectl delete -n "$namespace" "$pod" --wait=false; fi
    if [ -n "$up" ]; then await "$pod"; fi
done
for pod in $down; do await "$pod"; done
for pod in $pods; do
    until isNew "$pod" || evict "${pod#pod/}"; do sleep 5; done
    await "$pod"
done
echo "every member runs the newest settings"
