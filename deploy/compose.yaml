# A whole store on one machine, with S3 on localhost:9000. Set ACCOUNTS_KEY, S3_ROOT_KEY, S3_ROOT_SECRET and S3_BUCKETS,
# and run "docker compose up --wait". docs/compose.md has the other variables, and says which faults the store survives.
#
# No service waits until another is ready: each tries until it reaches what it needs. depends_on is for stopping: the
# journal's last round follows the last write, and needs the disks and both servers.
name: gostore

x-container: &container
  restart: unless-stopped
  networks: [private]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: {driver: local} # it rotates the logs, unlike the default

x-program: &program
  <<: *container
  image: ${COMPOSE_PROJECT_NAME}-programs
  pull_policy: never # the service api builds it
  read_only: true

x-healthcheck: &healthcheck
  interval: 10s
  timeout: 10s
  start_period: 10m # it ends with the first success

x-data: &data
  <<: *program
  command: [gostore-dataservice]
  healthcheck:
    <<: *healthcheck
    test: [CMD, gostore-dataservice, -health]

x-store: &store
  ACCOUNTS_KEY: ${ACCOUNTS_KEY:?make one with openssl rand -hex 32, see docs/compose.md}
  RABBITMQ_SERVER: amqp://gostore:gostore@rabbitmq:5672/

x-servers: &servers
  <<: *store
  ES_SERVER: http://opensearch:9200

x-disk: &disk
  <<: *store
  STORE_ROOT: /disk/store
  STORE_ROOT_MUST_EXIST: "1" # it is missing if the disk is not mounted
  # Clients must leave 8 GiB, and repairs 4 GiB. That is above the watermarks of OpenSearch, so deleting still works.
  DISK_RESERVE: ${DISK_RESERVE:-8GiB}

x-accounts: &accounts
  <<: *servers
  S3_ROOT_KEY: ${S3_ROOT_KEY:?choose an access key, see docs/compose.md}
  MAX_COMPLIANCE_DAYS: ${MAX_COMPLIANCE_DAYS:-}

services:
  api:
    <<: *program
    build:
      context: ..
      dockerfile: deploy/Containerfile
      args: [GO_IMAGE, GOPROXY]
    command: [gostore-apiservice]
    hostname: api
    environment:
      <<: *accounts
      S3_ROOT_SECRET: ${S3_ROOT_SECRET:?choose a secret of at least 8 characters, see docs/compose.md}
      S3_BUCKETS: ${S3_BUCKETS:-}
      S3_DOMAIN: ${S3_DOMAIN:-}
      ALLOWED_ORIGINS: ${ALLOWED_ORIGINS:-}
      S3_ADDRESS: ":9000"
      LISTEN_ADDRESS: ":12351"
    networks: [default, private]
    ports: ["${S3_PUBLISH:-127.0.0.1:9000}:9000", "${NATIVE_PUBLISH:-127.0.0.1:12351}:12351"]
    volumes: ["spool:/var/tmp"] # pieces of uploads wait there
    depends_on: [maintenance]
    stop_grace_period: 20s # to store what has arrived of slow uploads
    healthcheck: # it fails until the buckets exist
      <<: *healthcheck
      test: [CMD, gostore-apiservice, -health]

  # A service listens on the address of its own name, so that is also what it announces, and its failure domain.
  data-1:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-1:12345"}
    volumes: ["${DISK_1:-data-1}:/disk"]
  data-2:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-2:12345"}
    volumes: ["${DISK_2:-data-2}:/disk"]
  data-3:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-3:12345"}
    volumes: ["${DISK_3:-data-3}:/disk"]
  data-4:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-4:12345"}
    volumes: ["${DISK_4:-data-4}:/disk"]
  data-5:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-5:12345"}
    volumes: ["${DISK_5:-data-5}:/disk"]
  data-6:
    <<: *data
    environment: {<<: *disk, LISTEN_ADDRESS: "data-6:12345"}
    volumes: ["${DISK_6:-data-6}:/disk"]

  maintenance:
    <<: *program
    command: [gostore-maintenance]
    environment: {<<: *servers, LISTEN_ADDRESS: "maintenance:12360"}
    depends_on: [rabbitmq, opensearch, data-1, data-2, data-3, data-4, data-5, data-6]
    healthcheck:
      <<: *healthcheck
      test: [CMD, gostore-maintenance, -health]

  admin: # "up" does not start it: docker compose run --rm admin status
    <<: *program
    profiles: [admin]
    restart: "no"
    entrypoint: [gostore-admin]
    environment: *accounts

  rabbitmq:
    <<: *container
    image: ${RABBITMQ_IMAGE:-rabbitmq:4.2}
    user: rabbitmq # or the entrypoint and the health check run as root
    environment:
      RABBITMQ_DEFAULT_USER: gostore
      RABBITMQ_DEFAULT_PASS: gostore
    tmpfs: ["/var/lib/rabbitmq:mode=1777"] # no message outlives a request
    healthcheck:
      <<: *healthcheck
      test: [CMD, bash, -c, "</dev/tcp/localhost/5672"]

  opensearch:
    <<: *container
    image: ${OPENSEARCH_IMAGE:-opensearchproject/opensearch:3.6.0}
    environment:
      discovery.type: single-node
      # By default it creates no index on a disk that is 90 % full, however large the disk is.
      cluster.routing.allocation.disk.watermark.low: ${WATERMARK_LOW:-3gb}
      cluster.routing.allocation.disk.watermark.high: ${WATERMARK_HIGH:-2gb}
      cluster.routing.allocation.disk.watermark.flood_stage: ${WATERMARK_FLOOD:-1gb}
      DISABLE_INSTALL_DEMO_CONFIG: "true"
      DISABLE_SECURITY_PLUGIN: "true"
      OPENSEARCH_JAVA_OPTS: ${OPENSEARCH_JAVA_OPTS:--Xms1g -Xmx1g}
    volumes: ["metadata:/usr/share/opensearch/data"]
    healthcheck:
      <<: *healthcheck
      test: [CMD, bash, -c, "</dev/tcp/localhost/9200"]

networks:
  # The two servers trust everything on this network. So it has no route out, and even the host has no address on it.
  private:
    internal: true
    driver_opts: {com.docker.network.bridge.inhibit_ipv4: "true"}

volumes: {metadata: , spool: , data-1: , data-2: , data-3: , data-4: , data-5: , data-6: }
