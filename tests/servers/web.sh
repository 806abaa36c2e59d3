#!/usr/bin/env bash
# A web service for the HTTP connectors: web_service.py.
. "$(dirname "$0")/server.sh"

source=$(<"$recipes/web_service.py") # the server's user may be unable to read this folder
install() { need python3; }
launch() { background /usr/bin/python3 -c "$source" "$dir" "$port"; }
ready() { listening "$port"; }
serve "$@"
