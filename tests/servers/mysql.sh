#!/usr/bin/env bash
# MySQL's own server, from conda-forge: user weir with password weir, database weir, by TCP from
# this machine only. It always offers TLS. MYSQL_VERSION chooses another release.
# With BINARY_LOG=1 it logs all that mysql-cdc needs.
. "$(dirname "$0")/server.sh"

version=${MYSQL_VERSION:-8.4}
home=$cache/mysql-$version
install() {
    [ ! -e "$home/complete" ] || return 0
    command -v micromamba >/dev/null || fail "needs micromamba, since Debian has no MySQL"
    micromamba create -q -y -p "$home" -c conda-forge "mysql-server=$version" "mysql-client=$version" >&2
    touch "$home/complete"
}
launch() {
    export TMPDIR=$dir # the server may run as a user who cannot enter ours
    local mysqld=("$home/bin/mysqld" --no-defaults --datadir="$dir/data" --innodb-redo-log-capacity=16M --skip-log-bin)
    [ -d "$dir/data/mysql" ] || as_user "${mysqld[@]}" --initialize-insecure >"$dir/log" 2>&1 ||
        { tail "$dir/log" >&2; fail "no database could be made"; }
    local log=()
    [ -z "${BINARY_LOG:-}" ] ||
        log=(--log-bin=binlog --server-id="$port" --gtid-mode=ON --enforce-gtid-consistency=ON --binlog-row-metadata=FULL)
    cat >"$dir/init.sql" <<-SQL
	SET sql_log_bin = 0;
	CREATE DATABASE IF NOT EXISTS weir;
	CREATE USER IF NOT EXISTS weir@'127.0.0.1' IDENTIFIED BY 'weir';
	GRANT ALL ON *.* TO weir@'127.0.0.1' WITH GRANT OPTION;
	SQL
    background "${mysqld[@]}" --socket="$dir/socket" --pid-file="$dir/mysqld.pid" --bind-address=127.0.0.1 --port="$port" \
        --mysqlx=OFF --skip-name-resolve --performance-schema=OFF --init-file="$dir/init.sql" "${log[@]}" "${flags[@]}"
}
ready() { MYSQL_PWD=weir "$home/bin/mysql" --no-defaults -h 127.0.0.1 -P "$port" -u weir -e 'SELECT 1' weir; }
serve "$@"
