#!/bin/sh
# Prints the man page of a program, made from its --help: man.sh PROGRAM
set -eu
name=$(basename "$1")
help=$("$1" --help)  # in a pipe, its failure would be lost

# A text as troff prints it, line by line.
literal() { printf '%s\n' "$1" | sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/^[.']/\\\\\&&/"; }

# The lines before the usage as one line, which troff fills to the reader's width.
purpose_in() { printf '%s\n' "$1" | sed '/^Usage: /,$d' | tr -s '\n ' '  ' | sed 's/ $//'; }

describe() {
  literal "$(purpose_in "$1")"
  printf '.PP\n.nf\n'
  literal "$(printf '%s\n' "$1" | sed -n '/^Usage: /,$p')"
  printf '.fi\n'
}

purpose=$(purpose_in "$help" | sed 's/\. .*//')
printf '.TH %s 1 "" "%s"\n.SH NAME\n%s \\- %s\n' "$name" "$("$1" --version | cut -d ' ' -f 1,2)" "$name" "${purpose%.}"
printf '.SH DESCRIPTION\n'
describe "$help"
if [ "$name" = quintet ]; then
  for subcommand in $("$1" --help | sed -n 's/^  \([a-z]*\) .*/\1/p'); do
    printf '.SH QUINTET %s\n' "$(echo "$subcommand" | tr '[:lower:]' '[:upper:]')"
    help=$("$1" "$subcommand" --help)
    describe "$help"
  done
fi
