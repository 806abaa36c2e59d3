#!/usr/bin/env bash
# Compiles the Java of the host and the tests with javac's warnings as errors.
#
#   java.sh            the files that need only Kafka's jars or those of deploy/flink_jars.sh
#   java.sh --peers    those that need the jars of Flink and Hazelcast Jet; `make soak` runs this
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT

# check JARS_FOLDER FILE...
# The warnings that are switched off concern the jars. The variable more_jars may hold a class path that ends in a colon.
check() {
    local jars=("$1"/*.jar)
    javac -J-XX:TieredStopAtLevel=1 --release 17 -Xlint:all,-path,-classfile -Werror -proc:none \
        -encoding UTF-8 -d "$classes" -cp "${more_jars:-}$(IFS=: && echo "${jars[*]}")" "${@:2}"
}

if [ "${1:-}" = --peers ]; then
    flink=$(tests/bench/peers/install.sh flink 2.2.0 5.0.0-2.2)
    jet=$(tests/bench/peers/install.sh jet 5.6.0)
    check "$flink" tests/bench/peers/Flink*.java tests/integration/lib/flink/*.java tests/integration/functions/java/flink/*.java
    check "$flink" -Xlint:-serial tests/bench/peers/{Capped,Keyed*,TableProgram,VehicleStream}.java
    check "$jet" tests/bench/peers/Jet*.java
else
    broker=$(deploy/kafka/kafka.sh install)
    check "$(dirname "$broker")" tests/kafka/*.java
    deploy/flink_jars.sh >&2
    for runtime in 1.20 2.2; do
        flink=$(deploy/flink_jars.sh --where $runtime)
        mapfile -t sources < <(deploy/javac.sh --sources $runtime taskmanager/functions/java client/sdk/flink)
        check "$flink" "${sources[@]}"
        mapfile -t sources < <(deploy/javac.sh --sources $runtime tests/integration/programs/{stream,stream_contract,stream_lifecycle})
        check "$flink" -Xlint:-serial "${sources[@]}"
    done
    flink_1=$(deploy/flink_jars.sh --where 1.20)
    check "$flink_1" -Xlint:-serial tests/integration/functions/java/v1_20/*.java
    # These use the deprecated parts of the API, as the programs that they stand for do.
    programs=tests/integration/programs
    check "$flink_1" -Xlint:-serial,-deprecation,-try "$programs"/{.,jar_connector,launcher,mixed,stream_files,stream_files/v1_20,table,takeover}/*.java
    more_jars="$(printf '%s:' "$(tests/bench/peers/install.sh flink-kafka 3.3.0-1.20)"/*.jar)" \
        check "$flink_1" -Xlint:-serial,-deprecation,-try "$programs"/{stream_operated,stream_state}/*.java \
        "$programs"/stream_kafka/{.,v1_13,v1_20}/*.java examples/flink/*.java
    more_jars="$(tests/bench/peers/install.sh jar org.apache.paimon:paimon-flink-1.20:1.3.1):$(tests/bench/peers/install.sh jar org.apache.hadoop:hadoop-client-api:3.5.0):" \
        check "$flink_1" -Xlint:-serial,-deprecation,-try "$programs"/paimon/*.java
    # Flink's functions are Serializable, but hardly any declares a version.
    check "$flink" -Xlint:-serial tests/integration/functions/java/*.java examples/code/java/*.java tests/bench/code/*.java tests/integration/install/upgrade/*.java
fi
