#!/usr/bin/env bash
# Installs carquet, the library behind the format parquet, for which Debian has no package. pip
# fetches its source archive and checks the hash. deps.sh calls this script. The library is static,
# and lies below /usr/local, or without root below ~/.local.
#
#   carquet.sh [--where]
#       --where    only prints the library's folder, or nothing if it is not installed
set -euo pipefail

version=0.7.2
sha256=5d57c00217906e672fe8b569d8a24c6cbd6d1ab7736d56057e9b884f1a043e7d
for_all=/usr/local/lib/weir/carquet-$version
for_user=${HOME:-}/.local/lib/weir/carquet-$version

for folder in "$for_all" "$for_user"; do
    if [ -f "$folder/libcarquet.a" ]; then
        [ "$*" != --where ] || echo "$folder"
        exit 0
    fi
done
[ "$*" != --where ] || exit 0
[ "$(id -u)" -ne 0 ] || folder=$for_all

echo "installing: carquet $version"
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
echo "carquet==$version --hash=sha256:$sha256" >wanted.txt
python3 -m pip download --quiet --disable-pip-version-check --retries 2 --no-deps --no-binary carquet \
    --require-hashes -r wanted.txt
tar -xzf "carquet-$version.tar.gz" --no-same-owner --strip-components=2 "carquet-$version/native"

# The library leaves out the scale 0 of a DECIMAL, and DuckDB refuses such files.
sed -i 's/if (elem->scale != 0) {/if (elem->precision != 0) {/' src/thrift/parquet_types.c

# Without OpenMP the library starts no threads. Its command and its vector code are left out.
find src -maxdepth 2 -name '*.c' ! -path 'src/cli/*' -print0 |
    xargs -0 -P "$(nproc)" -I {} gcc -std=gnu11 -O2 -g1 -w -fPIC -fno-strict-aliasing -fstack-protector-strong \
        -DNDEBUG -DCARQUET_HAVE_BROTLI=1 -Iinclude -Isrc -c {} -o {}.o
ar qcs libcarquet.a src/*/*.o
mkdir -p "$folder"
cp -R include LICENSE "$folder"
cp libcarquet.a "$folder/libcarquet.new"
mv "$folder/libcarquet.new" "$folder/libcarquet.a"
