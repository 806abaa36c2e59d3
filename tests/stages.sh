# shellcheck shell=bash
# Sourced by run_quick.sh and run_full.sh: runs stages, goes on after one that fails, and sums them up.
#
# A stage counts its tests in its last line of the form `N passed, N failed, N skipped`. A stage
# that fails without having counted a failed test counts as one.

stages_script=$(realpath "${BASH_SOURCE[0]}")
beside_pid=

# The lines that name a failure: of Check, of unittest, of the simulations and their ledger, of fuzz and chaos.
names='^[^ ]+:[0-9]+:[FE]:|^(FAIL|ERROR): |, seed [0-9]+: |: never reached: |^fuzz .*: its input, | \.\.\. FAILED |^make.* \*\*\* '

begin_stages() {
    results=$(mktemp -d)
    trap '[ -z "$beside_pid" ] || kill -- "-$beside_pid" 2>/dev/null; rm -rf "$results"' EXIT
    trap 'exit 130' INT TERM HUP
    exec 8> >(report_progress)
}

# Prints which stages are running, twice a minute, until its input ends. Some stages print nothing for
# minutes, and the output of those in the background is held back.
report_progress() {
    local path running
    while read -r -t "${PROGRESS_S:-30}"; [ $? -gt 128 ] && [ -d "$results" ]; do
        running=
        for path in "$results"/*.running; do
            [ ! -e "$path" ] || running+=" $(basename "$path" .running)"
        done
        echo "--- $SECONDS s; running:$running"
    done
}

# stage NAME COMMAND...
stage() {
    local name=$1 log=$results/$1.log began=$SECONDS status line p f s
    shift
    echo "=== $name"
    touch "$results/$name.running"
    "$@" 2>&1 8>&- | tee "$log"
    status=${PIPESTATUS[0]}
    rm "$results/$name.running"
    line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1)
    p=$(sed -E 's/^([0-9]+) passed.*/\1/' <<<"${line:-0 passed}")
    f=$(sed -nE 's/.* ([0-9]+) failed.*/\1/p' <<<"$line")
    s=$(sed -nE 's/.* ([0-9]+) skipped.*/\1/p' <<<"$line")
    if [ "$status" -ne 0 ] && [ "${f:-0}" -eq 0 ]; then
        f=1
    elif [ -z "$line" ]; then
        p=1 # a stage without tests of its own, such as tidy
    fi
    if [ "$status" -ne 0 ]; then
        { grep -aE "$names" "$log" || tail -n 5 "$log"; } | cut -c 1-500 | sed -n "1,20s/^/$name: /p" >>"$results/failures"
    fi
    grep -a '^FLAKY: ' "$log" >>"$results/flaky"
    echo "$p ${f:-0} ${s:-0}" >>"$results/counts"
    printf '%5d s  %s\n' $((SECONDS - began)) "$name${stage_note:-}" | tee -a "$results/times"
}

# required_stage NAME COMMAND...: a stage whose failure ends the run.
required_stage() {
    stage "$@"
    if [ -e "$results/failures" ]; then
        end_stages
        exit 1
    fi
}

# begin_beside FUNCTION [ITS_HELPER...]: runs the function's stages in the background, on the
# processor time that others leave. Linux may share that time among sessions first (sched(7),
# "autogroup"), and then a nice value counts only within a session. So these stages get a session
# with a low priority, too.
#
# On a busy machine they hardly run until end_beside. So each process is limited by CPU time, and
# wall-clock timeouts are extended to outlast the foreground stages. end_beside detects a deadlock.
begin_beside() {
    local script
    script="$(declare -p results stages_script; declare -f "$@")
        set -uo pipefail
        . \"\$stages_script\"
        { echo 19 >/proc/self/autogroup; } 2>/dev/null
        ulimit -t 1200
        export CK_TIMEOUT_MULTIPLIER=6
        stage_note=' (in the background)'
        $1"
    setsid nice -n 19 bash -c "$script" >"$results/beside" 2>&1 </dev/null 8>&- &
    beside_pid=$!
}

# Prints the PID, CPU seconds and command of each background process.
beside_processes() {
    ps --sid "$beside_pid" -o pid=,cputimes=,args=
}

# Waits for the background stages to exit. False if for BLOCKED_S seconds none of their processes
# starts, exits or uses CPU time.
wait_beside_unless_blocked() {
    local previous='' current changed=$SECONDS
    while grep -qx "$beside_pid" <<<"$(jobs -rp)"; do # not `kill -0`: the PID may have been reused
        current=$(beside_processes)
        [ "$current" = "$previous" ] || changed=$SECONDS
        [ $((SECONDS - changed)) -lt "${BLOCKED_S:-600}" ] || return 1
        previous=$current
        sleep 1
    done
}

# end_beside: waits for those stages and prints their output.
end_beside() {
    local began=$SECONDS
    { echo 0 >"/proc/$beside_pid/autogroup"; } 2>/dev/null # other programs must not starve what is waited for
    renice --priority 0 --pgrp "$beside_pid" >/dev/null 2>&1 # where there are no autogroups; only root may
    if ! wait_beside_unless_blocked; then
        beside_processes | cut -c 1-200 | sed 's/^ */blocked in the background: /' >>"$results/failures"
        pkill -KILL --session "$beside_pid" # Check gives each test its own process group
    fi
    if ! wait "$beside_pid"; then
        echo "the stages in the background were ended early" >>"$results/failures"
        echo "0 1 0" >>"$results/counts"
    fi
    beside_pid=
    cat "$results/beside"
    printf '%5d s  waiting for the background\n' $((SECONDS - began)) >>"$results/times"
}

# end_stages: prints the times, what failed, and the sum. False if anything failed.
end_stages() {
    exec 8>&-
    echo "=== times"
    cat "$results/times"
    printf '%5d s  in all\n' "$SECONDS"
    cat "$results/flaky"
    if [ -s "$results/failures" ]; then
        echo "=== what failed"
        cat "$results/failures"
    fi
    awk '{ p += $1; f += $2; s += $3 } END { printf "%d passed, %d failed, %d skipped\n", p, f, s; exit f > 0 }' "$results/counts"
}
