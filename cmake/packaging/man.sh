#!/bin/sh
# Prints the man page of a program, made from its --help: man.sh PROGRAM
set -eu
name=$(basename "$1")
help=$("$1" --help)  # in a pipe, its failure would be lost

# A text as troff prints it, line by line.
literal() { printf '%s\n' "$1" | sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/^[.']/\\\\\&&/"; }

purpose=$("$1" --help | grep -v "^$name " | grep -iv '^usage' | grep -m 1 '^[A-Z]' || echo 'clusters, load, and what their logs tell')
printf '.TH %s 1 "" "%s"\n.SH NAME\n%s \\- %s\n' "$name" "$("$1" --version | cut -d ' ' -f 1,2)" "$name" "${purpose%.}"
printf '.SH DESCRIPTION\n.nf\n'
literal "$help"
if [ "$name" = quintet ]; then
  for subcommand in $("$1" --help | sed -n 's/^  \([a-z]*\) .*/\1/p'); do
    printf '.fi\n.SH QUINTET %s\n.nf\n' "$(echo "$subcommand" | tr '[:lower:]' '[:upper:]')"
    help=$("$1" "$subcommand" --help)
    literal "$help"
  done
fi
