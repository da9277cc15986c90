# Five replicas on one machine. Make the two files in secrets/ first: docs/operations/install.md.
#   docker compose -f deploy/cluster/compose.yaml up -d
# QUINTET_PHASE is 3, 4 or 5. QUINTET_HOST is the address of this machine that clients use.

x-container: &container
  build: { context: ../.., dockerfile: deploy/Dockerfile }
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-settings: &settings
  SERVER: "phase${QUINTET_PHASE:-5}_server"
  PEERS: "1=replica1:7111,2=replica2:7111,3=replica3:7111,4=replica4:7111,5=replica5:7111"

x-replica: &replica
  <<: *container
  # --insecure: replicas talk without TLS, in the network of this file alone.
  command:
    - sh
    - -c
    - >-
      exec "$$SERVER" --join --node "$$NODE" --peers "$$PEERS" --data /quintet/data --log -
      --rpc 0.0.0.0:7111 --resp 0.0.0.0:6379 --http 0.0.0.0:9100 --tcp off --udp off --announce "$$ANNOUNCE"
      --insecure --cluster-secret /run/secrets/cluster_secret --password-file /run/secrets/password
  secrets: [cluster_secret, password]
  depends_on: { found: { condition: service_completed_successfully } }
  healthcheck:
    test: [CMD, wget, -q, -Y, "off", -O, "-", "http://127.0.0.1:9100/healthz"]
    interval: 5s
    timeout: 3s
    retries: 3
    start_period: 30s
  restart: unless-stopped
  stop_grace_period: 30s  # a leader hands over, and then answers its clients
  logging: { driver: json-file, options: { max-size: 100m } }  # Docker and podman both have it

services:
  # It runs before the replicas, and does nothing unless all five volumes are new.
  found:
    <<: *container
    environment: *settings
    command: [sh, -c, 'exec found_volumes "$$SERVER" "$$PEERS" /quintet/volumes/[1-5]']
    volumes:
      - data1:/quintet/volumes/1
      - data2:/quintet/volumes/2
      - data3:/quintet/volumes/3
      - data4:/quintet/volumes/4
      - data5:/quintet/volumes/5
    network_mode: none
    healthcheck: { disable: true }

  replica1:
    <<: *replica
    environment: { <<: *settings, NODE: "1", ANNOUNCE: "${QUINTET_HOST:-127.0.0.1}:6381" }
    ports: ["${QUINTET_HOST:-127.0.0.1}:6381:6379"]
    volumes: ["data1:/quintet/data"]

  replica2:
    <<: *replica
    environment: { <<: *settings, NODE: "2", ANNOUNCE: "${QUINTET_HOST:-127.0.0.1}:6382" }
    ports: ["${QUINTET_HOST:-127.0.0.1}:6382:6379"]
    volumes: ["data2:/quintet/data"]

  replica3:
    <<: *replica
    environment: { <<: *settings, NODE: "3", ANNOUNCE: "${QUINTET_HOST:-127.0.0.1}:6383" }
    ports: ["${QUINTET_HOST:-127.0.0.1}:6383:6379"]
    volumes: ["data3:/quintet/data"]

  replica4:
    <<: *replica
    environment: { <<: *settings, NODE: "4", ANNOUNCE: "${QUINTET_HOST:-127.0.0.1}:6384" }
    ports: ["${QUINTET_HOST:-127.0.0.1}:6384:6379"]
    volumes: ["data4:/quintet/data"]

  replica5:
    <<: *replica
    environment: { <<: *settings, NODE: "5", ANNOUNCE: "${QUINTET_HOST:-127.0.0.1}:6385" }
    ports: ["${QUINTET_HOST:-127.0.0.1}:6385:6379"]
    volumes: ["data5:/quintet/data"]

volumes:
  data1:
  data2:
  data3:
  data4:
  data5:

secrets:
  cluster_secret: { file: secrets/cluster_secret }
  password: { file: secrets/password }
