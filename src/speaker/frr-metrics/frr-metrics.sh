#!/bin/sh
# Starts the exporter of FRR's metrics in FRR's image, which has another C library than Node.js needs. So the directory beside this
# file contains Node.js, its libraries and the program (tools/release/frr-files.ts).
own=$0.d
exec "$own/loader" --library-path "$own/lib" "$own/node" --disable-warning=ExperimentalWarning \
  "$own/app/metallb.mjs" frr-metrics "$@"
