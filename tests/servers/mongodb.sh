#!/usr/bin/env bash
# MongoDB from conda-forge, as a replica set of one, without passwords. `mongodb.sh python` runs a Python that has PyMongo.
. "$(dirname "$0")/server.sh"

home=$cache/mongodb-7.0
install() {
    [ ! -e "$home/complete" ] || return 0
    command -v micromamba >/dev/null || fail "needs micromamba, since Debian has no MongoDB"
    micromamba create -q -y -p "$home" -c conda-forge mongodb=7.0 pymongo >&2
    touch "$home/complete"
}
launch() {
    as_user mkdir -p "$dir/data"
    background "$home/bin/mongod" --dbpath "$dir/data" --bind_ip 127.0.0.1 --port "$port" --nounixsocket --replSet weir --wiredTigerCacheSizeGB 0.25
}
ready() {
    "$home/bin/python" - <<-PYTHON
	import pymongo
	admin = pymongo.MongoClient("127.0.0.1", $port, directConnection=True, serverSelectionTimeoutMS=500).admin
	if "setName" not in admin.command("hello"):
	    admin.command("replSetInitiate", {"_id": "weir", "members": [{"_id": 0, "host": "127.0.0.1:$port"}]})
	assert admin.command("hello")["isWritablePrimary"]
	PYTHON
}
[ "$*" != python ] || exec "$home/bin/python"
serve "$@"
