#!/bin/sh
exec /usr/bin/python3 -B -E -s "$(dirname "$(realpath "$0")")/../entry_point.py" "$@"
