# Phase 1 and its clients. cluster/compose.yaml has five replicas.
# docker compose -f deploy/compose.yaml up -d server
# docker compose -f deploy/compose.yaml run --rm tcp_client
services:
  server: &base
    build: { context: .., dockerfile: deploy/Dockerfile }
    image: quintet-phase1
    environment: &ports
      QUINTET_TCP: "${QUINTET_TCP:-1111}"
      QUINTET_UDP: "${QUINTET_UDP:-5555}"
      QUINTET_LEGACY: "${QUINTET_LEGACY:-no}"
    ports:
      - "${QUINTET_HOST:-127.0.0.1}:${QUINTET_TCP:-1111}:${QUINTET_TCP:-1111}/tcp"
      - "${QUINTET_HOST:-127.0.0.1}:${QUINTET_UDP:-5555}:${QUINTET_UDP:-5555}/udp"
    volumes: ["logs:/quintet/logs"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: on-failure

  tcp_client: &client
    <<: *base
    profiles: [clients]
    command: ["tcp_client", "server", "${QUINTET_TCP:-1111}", "--log", "/quintet/logs/tcp_client.log"]
    ports: []
    restart: "no"
    healthcheck: { disable: true }
    depends_on: { server: { condition: service_healthy } }
    stdin_open: true
    tty: true

  udp_client:
    <<: *client
    command: ["udp_client", "server", "${QUINTET_UDP:-5555}", "--log", "/quintet/logs/udp_client.log"]

volumes:
  logs:
