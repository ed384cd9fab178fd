# Run by conf.d/hook.toml. The changes are on standard input, one JSON object per line, and $CONFETD_KEY is the key of
# the last one. Whoever may write keys chooses their names and values: quote them, and never evaluate them.
set -eu

mkdir -p out
cat >>out/hook.log
