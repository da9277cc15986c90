# All programs, in an image of their own files and busybox. Without a command it runs phase 1.
#   docker build -t quintet -f deploy/Dockerfile .
FROM docker.io/mambaorg/micromamba:debian12-slim AS build
USER root
WORKDIR /src
COPY tools/setup.sh tools/toolchain.sh tools/
RUN tools/toolchain.sh
RUN tools/setup.sh build && apt-get install -y -qq --no-install-recommends busybox-static
COPY . .
RUN make phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft
RUN deploy/image_root.sh /image build/bin/quintet build/bin/phase?_server build/bin/phase?_sim \
    build/bin/*_client build/bin/cs3700_replica

FROM scratch
COPY --from=build /image /
ENV PATH=/bin QUINTET_TCP=1111 QUINTET_UDP=5555 QUINTET_LEGACY=no
WORKDIR /quintet
USER 65532:65532
EXPOSE 1111/tcp 5555/udp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=5s \
  CMD tcp_client 127.0.0.1 "$QUINTET_TCP" --ping --name health --timeout 2s --log - 2>/dev/null
CMD [ "$QUINTET_LEGACY" != yes ] || set -- --legacy; \
  exec phase1_server --tcp "0.0.0.0:$QUINTET_TCP" --udp "0.0.0.0:$QUINTET_UDP" \
  --log /quintet/logs/server-1.log "$@"
