#!/bin/sh
# Shows that a follower of etcd 3.7 may not start again after it has received a snapshot (etcd-older-snapshot-last.md).
# It needs etcd and curl. The members listen on 127.0.0.1, on the six ports after PORT. It gives up after TRIES restarts.
set -eu
port=${PORT:-23840}
folder=$(mktemp -d)
trap 'kill -KILL $(cat "$folder"/*.pid) 2> /dev/null || true; wait; rm -r "$folder"' EXIT
trap 'exit 130' INT TERM HUP

client() { echo "http://127.0.0.1:$((port + $1))"; }
peer() { client $(($1 + 3)); }
post() { curl --silent --no-progress-meter --noproxy '*' --max-time 5 --parallel --parallel-immediate "$(client "$1")/v3/$2" --data "$3" || true; }
leads() { post "$1" maintenance/status '{}' | grep -q '"member_id":"\([0-9]*\)".*"leader":"\1"'; }
serves() { post "$1" kv/range '{"key": "YQ=="}' | grep -q '"header"'; }
runs() { kill -0 "$(cat "$folder/m$1.pid")" 2> /dev/null; }
put() { post "$1" "kv/put?[1-$2]" '{"key": "YQ=="}' > /dev/null; }

start() {
  etcd --name "m$1" --data-dir "$folder/m$1" --snapshot-count 100 --snapshot-catchup-entries 100 \
    --listen-client-urls "$(client "$1")" --advertise-client-urls "$(client "$1")" \
    --listen-peer-urls "$(peer "$1")" --initial-advertise-peer-urls "$(peer "$1")" \
    --initial-cluster "m1=$(peer 1),m2=$(peer 2),m3=$(peer 3)" >> "$folder/m$1.log" 2>&1 &
  echo $! > "$folder/m$1.pid"
}

await() {
  until serves "$1"; do
    if ! runs "$1"; then
      echo "m$1 has exited:"
      grep -E 'incoming Raft snapshot|saved snapshot to disk|"fatal"' "$folder/m$1.log" | tail -n 3
      exit
    fi
    sleep 0.1
  done
}

for n in 1 2 3; do start $n; done
for n in 1 2 3; do await $n; done

leader=1
for try in $(seq "${TRIES:-100}"); do
  until leads $leader; do leader=$((leader % 3 + 1)); done
  follower=$((leader % 3 + 1))
  pid=$(cat "$folder/m$follower.pid")
  kill -STOP "$pid"
  put $leader 1500
  kill -CONT "$pid"
  await $follower
  put $follower 1
  kill -TERM "$pid"
  wait "$pid" 2> /dev/null || true
  start $follower
  await $follower
  echo "try $try: m$follower has started again"
done
