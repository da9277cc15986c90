#!/bin/bash
# Makes an authority, and certificates for servers and clients. Run it again to renew them.
set -euo pipefail

usage() {
  cat <<END
usage: ${0##*/} [--days N] DIR NAME=HOST[,HOST...]...

Makes DIR/ca.pem and DIR/ca.key if they are missing. For each NAME it makes a new DIR/NAME.pem and
DIR/NAME.key, for use as a server and as a client. A HOST is a host name or an IP address.
Certificates last --days (default 365), and a new authority lasts 10 years.
All are valid since one day ago, so that a machine with a slow clock accepts them.
END
}

# fail STATUS MESSAGE
fail() {
  echo "${0##*/}: $2" >&2
  exit "$1"
}

# alternative_names HOST[,HOST...]: prints them as openssl wants them
alternative_names() {
  local hosts host names=
  IFS=, read -ra hosts <<<"$1"
  for host in "${hosts[@]}"; do
    if [[ $host =~ ^[0-9.]+$ || $host =~ ^\[?[0-9A-Fa-f.]*:[0-9A-Fa-f.]*:[0-9A-Fa-f:.]*\]?$ ]]; then
      names+=,IP:${host//[][]/}
    elif [[ $host =~ ^(\*\.)?[A-Za-z0-9][A-Za-z0-9.-]*$ ]]; then
      names+=,DNS:$host
    else
      fail 2 "'$host' is no host name or IP address; give it without a port"
    fi
  done
  echo "${names#,}"
}

# Shows openssl's messages only if it fails.
quietly() {
  local said
  said=$(openssl "$@" 2>&1) || fail 1 "openssl $1 has failed, and nothing was changed: $said"
}

# request NAME SUBJECT: a new key, and a request to sign it
request() {
  quietly req -config "$work/config" -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -subj "/CN=$2" -keyout "$work/$1.key" -out "$work/$1.csr"
}

# sign NAME DAYS OPTION...: with the extensions on standard input. Only `openssl ca` can set the start.
sign() {
  cat >"$work/extensions"
  : >"$work/index"
  WORK=$work quietly ca -config "$work/signing" -batch -notext -rand_serial -md sha256 -outdir "$work" \
    -in "$work/$1.csr" -startdate "$(date -u -d '1 day ago' +%Y%m%d%H%M%SZ)" -days "$2" \
    -extfile "$work/extensions" -out "$work/$1.pem" "${@:3}"
  chmod 644 "$work/$1.pem"
}

make_authority() {
  request ca "Quintet authority $(openssl rand -hex 4)"
  sign ca 3653 -selfsign -keyfile "$work/ca.key" <<END
basicConstraints=critical,CA:TRUE,pathlen:0
keyUsage=critical,keyCertSign,cRLSign
subjectKeyIdentifier=hash
END
}

# make_certificate NAME ALTERNATIVE_NAMES
make_certificate() {
  request "$1" "$1"
  sign "$1" "$days" -cert "$authority/ca.pem" -keyfile "$authority/ca.key" <<END
basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
extendedKeyUsage=serverAuth,clientAuth
subjectKeyIdentifier=hash
authorityKeyIdentifier=keyid
subjectAltName=$2
END
  quietly verify -partial_chain -CAfile "$authority/ca.pem" "$work/$1.pem"
}

# A reader never sees half a file. A renewed key keeps its owner, so that its server can read it.
install_files() {
  local name kind
  for name in "$@"; do
    if [ -e "$dir/$name.key" ]; then
      chown --reference="$dir/$name.key" "$work/$name.key"
    fi
    sync "$work/$name.key" "$work/$name.pem"
  done
  trap '' INT TERM HUP
  for name in "$@"; do
    for kind in key pem; do
      mv -fT "$work/$name.$kind" "$dir/$name.$kind"
    done
    echo "$dir/$name.pem: until $(openssl x509 -noout -enddate -in "$dir/$name.pem" | cut -d= -f2)"
  done
}

days=365
case ${1-} in
  -h | --help) usage && exit ;;
  --days)
    [[ ${2-} =~ ^[1-9][0-9]{0,3}$ ]] || fail 2 "--days takes a number from 1 to 9999"
    days=$2
    shift 2
    ;;
esac
if [ $# -lt 2 ] || [[ -z $1 || $1 = -* ]]; then
  usage >&2
  exit 2
fi
dir=$1
shift

names=()
declare -A hosts_of
for entry in "$@"; do
  [[ $entry =~ ^([A-Za-z0-9][A-Za-z0-9._-]{0,63})=([^[:space:]]+)$ ]] || fail 2 "'$entry' is not NAME=HOST[,HOST...]"
  name=${BASH_REMATCH[1]}
  [ "$name" != ca ] || fail 2 "the name ca is reserved for the certificate authority: choose another name"
  [ -z "${hosts_of[$name]-}" ] || fail 2 "the name $name is given twice"
  hosts_of[$name]=$(alternative_names "${entry#*=}")
  names+=("$name")
done

command -v openssl >/dev/null || fail 1 "the program openssl was not found: install it"
mkdir -p "$dir"
exec 9<"$dir"
flock 9 # otherwise two first runs would make two authorities
umask 077
work=$(mktemp -d "$dir/.new-XXXXXX")
trap 'rm -rf "$work"' EXIT
printf '[req]\ndistinguished_name=names\n[names]\n' >"$work/config"
cat >"$work/signing" <<'END'
[ca]
default_ca=signing
[signing]
database=$ENV::WORK/index
serial=$ENV::WORK/serial
policy=names
[names]
commonName=supplied
END

made=()
authority=$dir
if [ ! -e "$dir/ca.pem" ] && [ ! -e "$dir/ca.key" ]; then
  make_authority
  authority=$work
  made+=(ca)
elif [ ! -r "$dir/ca.pem" ] || [ ! -r "$dir/ca.key" ]; then
  fail 1 "this script needs both $dir/ca.pem and $dir/ca.key. For a new authority, use another folder"
fi
for name in "${names[@]}"; do
  make_certificate "$name" "${hosts_of[$name]}"
done
install_files "${made[@]}" "${names[@]}"
[ "$authority" = "$dir" ] || echo "$dir/ca.pem is a new authority: servers that trust another one refuse these certificates"
