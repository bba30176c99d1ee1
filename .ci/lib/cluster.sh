# cluster.py for shell scripts. Sourcing it makes the temporary folder `work`; at exit, all jobs end and it is removed.
# Only free_ports and make_cluster need Python.
launcher=$(realpath "${BASH_SOURCE%.sh}.py") work=$(mktemp -d)
declare -A pids=()
stop_all() { { kill "-$1" $(jobs -p) || true; wait; } 2>/dev/null; } # SIGNAL
trap 'stop_all TERM; rm -rf "$work"' EXIT
fail() { echo "FAILED: $*" >&2; tail -n 30 "$work"/*.log >&2 2>/dev/null || true; exit 1; }

wait_until() { # SECONDS WHAT COMMAND...
    local deadline=$((SECONDS + $1)) attempt=$work/attempt-$BASHPID
    until "${@:3}" >"$attempt" 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timed out after $1 s waiting for: $2"$'\n'"$(cat "$attempt")"
        sleep 0.2
    done
}
spawn() { "${@:2}" >>"$work/$1.log" 2>&1 & pids[$1]=$!; } # LABEL COMMAND...
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; } # LABEL
has_logged_or_ended() { grep -qs "$2" "$work/$1.log" || has_ended "$1"; }
wait_for_log() { # SECONDS LABEL PATTERN
    wait_until "$1" "$2 prints '$3'" has_logged_or_ended "$2" "$3"
    grep -qs "$3" "$work/$2.log" || fail "$2 has ended"
}
stop() { # LABEL [SIGNAL]: fails unless the process exits with 0 or is killed as asked
    kill "-${2:-TERM}" "${pids[$1]}" && { wait "${pids[$1]}" || [ "$?:${2:-}" = 137:KILL ]; } 2>/dev/null
}

free_ports() { python3 "$launcher" ports "$1"; } # COUNT: prints the first
# Node N listens on `port` + N. Its process, data directory and log are named node-N.
address() { echo "127.0.0.1:$((port + $1))"; }
members() { local node; for node; do echo "$node=$(address "$node")"; done | paste -sd,; }
# Makes certificates for the nodes 1 to PEERS, and a context with the nodes 1 to ENDPOINTS, in the current folder.
make_cluster() { # NAME RAFT PEERS ENDPOINTS [OPTION of `raft cert issue`]...
    cluster=$1
    export RAFT_CONTEXT=$PWD/context.json
    python3 "$launcher" files "$port" "$@"
}
start_node() { # NODE COMMAND...: appends the node's own flags to a command such as `raft serve --bootstrap`
    spawn "node-$1" "${@:2}" --id "$1" --cluster "$cluster" --listen "$(address "$1")" --data "node-$1" \
        --cert "peer-$1.pem" --key "peer-$1-key.pem" --ca ca.pem
}
