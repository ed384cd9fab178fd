# The hook in conf.d/hook.toml runs this script once for each change. The change is in $CONFETD_KEY and $CONFETD_VALUE,
# and on standard input as a line of JSON. Names and values come from whoever may write keys, so always quote them,
# and never pass them to eval.
set -eu

mkdir -p out
cat >>out/hook.log
