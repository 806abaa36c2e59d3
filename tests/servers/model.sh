#!/usr/bin/env bash
# The model of examples/engines behind HTTP. The first start trains it, as DIR/engine.onnx.
. "$(dirname "$0")/server.sh"
user=() # another user may not be able to read this repository
bin=$recipes/../../build-demo/bin
model=$recipes/../../examples/engines/model

install() { [ -x "$bin/granian" ] || fail "needs its Python packages: make build-demo/installed"; }
launch() {
    [ -e "$dir/engine.onnx" ] || "$bin/python3" "$model/train.py" "$dir/engine.onnx" >>"$dir/log"
    background env MODEL="$dir/engine.onnx" PYTHONPATH="$model" PYTHONDONTWRITEBYTECODE=1 \
        "$bin/granian" --interface asginl --host 127.0.0.1 --port "$port" --no-ws --log-level warning serve:app
}
ready() { curl -fsS --noproxy '*' "http://127.0.0.1:$port/health"; }
serve "$@"
