#!/bin/sh
# Log lines of some operations, from one client and from the server, by time. The server's are indented:
# side_by_side.sh CLIENT.log SERVER.log SEQUENCE…. SEQUENCE is the client's number of the operation.
# If the client ran several times, it shows the last run. Times are UTC, as in the logs.
set -eu
if [ $# -lt 3 ]; then
  echo "Usage: side_by_side.sh CLIENT.log SERVER.log SEQUENCE..." >&2
  exit 2
fi
client=$1
server=$2
shift 2
run=$(sed -n 's/.* event=start name=\([^ ]*\) run=\([^ ]*\) .*/\1-\2/p' "$client" | tail -n 1)
if [ -z "$run" ]; then
  echo "side_by_side: $client has no event=start line: give a client log as the first argument" >&2
  exit 1
fi

# lines FILE SIDE: "TIME SIDE FIELDS" of the operation $op, without the parts that every line has.
lines() {
  grep -F " op=$op " "$1" | awk -v side="$2" '{
    time = $1; fields = ""
    for (i = 3; i <= NF; ++i)
      if ($i !~ /^(phase|node|client|op|transport|connection)=/)
        fields = fields (fields == "" ? "" : " ") $i
    sub(/^event=/, "", fields)
    print time, side, fields
  }'
}

printf '%-15s  %-14s  %s\n' 'time (UTC)' "$(basename "$client")" "$(basename "$server")"
for number in "$@"; do
  # After a pause the client numbers its runs: RUN-2.N.
  op=$(grep -oE " op=$run(-[0-9]+)?\.$number " "$client" | tail -n 1 | tr -d ' ')
  op=${op#op=}
  [ -n "$op" ] || op=$run.$number
  both=$(lines "$client" 1; lines "$server" 2)
  for side in 1 2; do
    if ! echo "$both" | grep -q "^[^ ]* $side "; then
      echo "side_by_side: one of the two logs has no line for operation $op" >&2
      exit 1
    fi
  done
  echo "op=$op"
  echo "$both" | sort -s -k1,1 | awk '{
    indent = $2 == 1 ? 16 : 32
    line = sprintf("%-" indent "s", substr($1, 12, 15))
    for (i = 3; i <= NF; ++i) {
      if (i > 3 && length(line " " $i) > 80) {
        print line
        line = sprintf("%" (indent + 2) "s", "")
      }
      line = line " " $i
    }
    print line
  }'
done
