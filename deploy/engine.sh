# shellcheck shell=bash disable=SC2034,SC2154 # it shares its variables with settings.sh and the scripts
# Docker and podman, for the scripts of this folder. All of them must also run in macOS's bash 3.2, with BSD's tools.

image_user=65532
label_name=org.quintet.deploy
# Of this deployment alone.
label=$label_name=$QUINTET_SERVER-$(real_path "$QUINTET_STATE" | tr -s / | cksum | awk '{ print $1 }')

answers() { "$1" info >/dev/null 2>&1; }

# Prints docker, podman or process.
mode() {
  case $QUINTET_MODE in
    auto) if answers docker; then echo docker; elif answers podman; then echo podman; else echo process; fi ;;
    process) echo process ;;
    *)
      answers "$QUINTET_MODE" ||
        fail "QUINTET_MODE is $QUINTET_MODE, but no ${QUINTET_MODE/docker/Docker} engine answers: start one, or set QUINTET_MODE=process"
      echo "$QUINTET_MODE" ;;
  esac
}

engine() { "$mode" "$@"; }

# build_image NAME [FLAG…]: podman's own format would drop the health check.
build_image() {
  say "building the image $1; the first build takes several minutes"
  BUILDAH_FORMAT=docker engine build -t "$@" -f "$root/deploy/Dockerfile" "$root"
}

# Sets container_flags, for the server and its clients, and logs_flags, for a container that only needs
# the logs. The logs belong to the caller, and on this machine no container is root. `:z` lets
# containers write under SELinux.
set_container_flags() {
  local info user
  info=$(engine info 2>/dev/null)
  user=$(id -u):$(id -g)
  logs_flags=(-v "$QUINTET_LOGS:/quintet/logs:z" --read-only --cap-drop ALL --security-opt no-new-privileges)
  if grep -q 'rootless: true' <<<"$info"; then
    logs_flags+=(--userns keep-id)
  elif grep -qE '(^ *|name=)rootless($|[^:[:alnum:]])' <<<"$info"; then
    user=0:0  # rootless Docker maps it to the caller
  elif [ "$(id -u)" -eq 0 ]; then
    user=${owner:-$image_user:$image_user}
    chown "$user" "$QUINTET_LOGS"
    find "$QUINTET_LOGS/" -user "$image_user" -exec chown -h "$user" {} +
  fi
  logs_flags+=(--user "$user")
  container_flags=(--label "$label" --network "$QUINTET_NETWORK" "${logs_flags[@]}")
}
