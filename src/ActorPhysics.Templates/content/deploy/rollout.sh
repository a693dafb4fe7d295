#!/bin/sh
# Replaces the pods that are older than the StatefulSet. Run it after `kubectl apply`:  sh deploy/rollout.sh [NAMESPACE]
# It evicts them, so the PodDisruptionBudget lets no pod go while another is unready. Kubernetes' own rolling update does not ask the budget.
set -eu
get() { kubectl ${namespace:+--namespace "$namespace"} get "$1" $2 --output "jsonpath={$3}"; }
namespace=${1:-}
namespace=$(get statefulset bank .metadata.namespace)

evict() {
  echo "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$1\"}}" |
    kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

# Gives up after 15 minutes without progress, which is longer than the startup probe allows.
rounds=0
while [ $((rounds += 1)) -le 180 ]; do
  state=$(get statefulset bank '.metadata.generation} {.status.observedGeneration} {.status.updateRevision} {.spec.replicas')
  set -- $state
  if [ "$1" = "${2:-}" ]; then
    revision=$3 replicas=$4
    outdated=$(get pods "--selector app=bank,controller-revision-hash!=$revision" '.items[*].metadata.name')
    ready=$(get statefulset bank .status.readyReplicas)
    available=$(get statefulset bank .status.availableReplicas)
    updated=$(get statefulset bank .status.updatedReplicas)
    if [ -z "$outdated" ] && [ "$updated" = "$replicas" ] && [ "$available" = "$replicas" ]; then
      echo "All pods run $revision."
      exit 0
    fi

    # The budget does not know minReadySeconds. It lets an unready pod go while the others are ready, which is how a bad build is replaced.
    if [ "${ready:-0}" = "${available:-0}" ]; then
      for pod in $outdated; do
        if [ -z "$(get pod "$pod" .metadata.deletionTimestamp)" ] && refusal=$(evict "$pod" 2>&1); then
          echo "Replacing $pod."
          rounds=0
          break
        fi
      done
    fi
  fi

  sleep 5
done

echo "The rollout has stopped: look for the pod that is not ready. ${refusal:-}" >&2
exit 1
