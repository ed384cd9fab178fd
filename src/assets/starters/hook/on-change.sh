# The hook in conf.d/hook.toml runs this script. The changes are on standard input, one JSON object per line, and
# $CONFETD_KEY is the key of the last change. Names and values come from whoever may write keys, so always quote them,
# and never pass them to eval.
set -eu

mkdir -p out
cat >>out/hook.log
