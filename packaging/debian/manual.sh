#!/usr/bin/env bash
# usage: manual.sh PROGRAM VERSION
# Prints the manual page, with the help of every command of the program.
set -euo pipefail
program=$1

print_command() { # [WORD]...
  local help child
  help=$("$program" "$@" --help </dev/null)
  # The text is escaped for roff, and a list of choices may break after each bar.
  [[ $# == 0 ]] || sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/'/\\\\(aq/g" -e 's/|/|\\:/g' <<<"$help" |
    awk -F '  +' -v title="barnabas $*" '
    BEGIN { print ".SS " title }
    /^[A-Z].*:$/ { section = $0; next }
    NF == 0 || $2 ~ /-help$/ { next }
    section == "Description:" { sub(/^ +/, ""); sub(/\.?$/, "."); print "\\&" $0 }
    section == "Usage:" { print ".PP\n\\fB" $2 "\\fR" }
    section == "Arguments:" || section == "Options:" { print ".TP\n\\fB" $2 "\\fR"; for (i = 3; i <= NF; i++) print "\\&" $i }'
  while read -r child; do
    print_command "$@" "$child"
  done < <(sed -n '/^Commands:$/,$s/^  \([a-z][a-z0-9-]*\).*/\1/p' <<<"$help")
}

echo ".TH BARNABAS 1 $(date -u -d "@$SOURCE_DATE_EPOCH" +%F) \"Barnabas $2\""
cat <<'TEXT'
.nh
.ad l
.SH NAME
barnabas \- event streaming platform compatible with Apache Kafka
.SH SYNOPSIS
\fBbarnabas\fR \fIcommand\fR [\fIoptions\fR]
.SH DESCRIPTION
\fBbarnabas start\fR runs a node. The other commands produce and consume records, and manage a Barnabas or Apache Kafka cluster.
Every command accepts \fB\-\-help\fR.
.SH COMMANDS
TEXT
print_command
cat <<'TEXT'
.SH FILES
.TP
.I /etc/barnabas/server.properties
The configuration of \fBbarnabas.service\fR.
.TP
.I /var/lib/barnabas/data
The data of the service. Removing or purging the package keeps it.
.TP
.I /usr/share/doc/barnabas/docs
The manual, in Markdown. Its index is \fBREADME.md\fR.
TEXT
