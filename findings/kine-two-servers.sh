#!/bin/bash
# Shows that a kine server reports an old revision after a write through another one, and what kube-apiserver makes of it.
#
#     bash kine-two-servers.sh DATABASE revision
#     bash kine-two-servers.sh DATABASE list [FLAGS OF KUBE-APISERVER]
#
# DATABASE is the URL of an empty, disposable database, such as postgres://postgres@127.0.0.1:5432/kine?sslmode=disable.
# It needs kine and etcdctl on the PATH, and for `list` also kube-apiserver, curl and openssl. The servers listen on
# loopback, on the four ports from PORT on.
set -euo pipefail
DATABASE=$1 PORT=${PORT:-16443} ATTEMPTS=30 FOLDER=$(mktemp -d)
cd "$FOLDER"
trap 'jobs -pr | xargs -r kill -KILL; wait 2> /dev/null; rm -r "$FOLDER"' EXIT

# Repeat a command until it succeeds. Give up if the server that was started last has ended.
await() {
  until "$@" &> /dev/null; do
    kill -0 $! || { tail ./*.log >&2; exit 1; }
    sleep 0.5
  done
}

# The first argument of these two is the number of the server, 0 or 1.
store() { etcdctl --endpoints="127.0.0.1:$((PORT + $1))" --write-out=fields "${@:2}"; }
api() { curl -sSf --cacert "$1/apiserver.crt" -H "Authorization: Bearer $TOKEN" "https://127.0.0.1:$((PORT + 2 + $1))$2" "${@:3}"; }

header_revision() { store "$@" | sed -n 's/^"Revision" : //p'; }

revision() {
  local stale=(0 0) written read
  for n in $(seq $ATTEMPTS); do
    written=$(header_revision 0 put "/key-$n" value)
    for server in 1 0; do
      read=$(header_revision $server get /absent)
      ((read >= written)) || ((++stale[server]))
    done
  done
  echo "Of $ATTEMPTS reads, ${stale[0]} at the writer's server and ${stale[1]} at the other had an older revision than the write."
}

list() {
  local stale=(0 0) path=/api/v1/namespaces/default/configmaps listed
  TOKEN=$(openssl rand -hex 16)
  echo "$TOKEN,admin,admin,system:masters" > tokens
  openssl ecparam -genkey -name prime256v1 -noout -out key
  for server in 0 1; do
    kube-apiserver --etcd-servers="http://127.0.0.1:$((PORT + server))" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
      --secure-port=$((PORT + 2 + server)) --cert-dir=$server --token-auth-file=tokens --endpoint-reconciler-type=none \
      --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=test --service-account-key-file=key \
      --service-account-signing-key-file=key "$@" &> apiserver-$server.log &
    await api $server /readyz
    await api $server /api/v1/namespaces/default
  done
  for n in $(seq $ATTEMPTS); do
    api 0 $path --json "{\"metadata\": {\"name\": \"map-$n\"}}" > /dev/null
    for server in 1 0; do
      listed=$(api $server $path)
      [[ $listed == *\"map-$n\"* ]] || ((++stale[server]))
    done
  done
  echo "Of $ATTEMPTS lists, ${stale[0]} at the writer's server and ${stale[1]} at the other lacked the new ConfigMap."
}

for server in 0 1; do
  kine --endpoint "$DATABASE" --listen-address "127.0.0.1:$((PORT + server))" --metrics-bind-address 0 &> kine-$server.log &
  await store $server get /absent
done
"${@:2}"
