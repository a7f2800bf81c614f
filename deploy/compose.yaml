# A whole store on one machine: RabbitMQ, Elasticsearch, six data services, two API services and the
# maintenance program, on one network that only the ports of the last three lead into, from this machine.
# docs/deploy.md tells how to start it. For an earlier chapter, from the second on, build that one and set CHAPTER=v5.
# Before chapter 8, add --scale maintenance=0. Chapters 10 and 11 edit accounts with "exec api-1 /account".
#
# No service waits until another is ready: each tries until it reaches what it needs. depends_on is for stopping: the
# journal's last round follows the last write, and needs the disks and both servers.
version: "3.8"

x-service: &service
  image: gostore/${CHAPTER:-v12}
  build:
    context: .
    dockerfile: Containerfile
    args:
      CHAPTER: ${CHAPTER:-v12}
  restart: unless-stopped
  read_only: true
  # What is left is a root that owns its volume and may do nothing else.
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-data: &data
  <<: *service
  command: [/dataservice]
  healthcheck: &healthcheck
    test: [CMD, /dataservice, -health]
    interval: 5s
    timeout: 10s
    start_period: 60s

x-api: &api
  <<: *service
  command: [/apiservice]
  depends_on: [maintenance]
  volumes: ["spool:/var/tmp"] # pieces of uploads wait in /var/tmp
  stop_grace_period: 20s # to store what has arrived of slow uploads
  healthcheck:
    <<: *healthcheck
    test: [CMD, /apiservice, -health]

x-broker: &broker
  RABBITMQ_SERVER: amqp://gostore:${RABBITMQ_PASSWORD:-gostore}@rabbitmq:5672/

x-metadata: &metadata
  <<: *broker
  ES_SERVER: "http://elasticsearch:9200"
  # From chapter 10 on. Both APIs then need an account. There are no defaults, because everybody would know them.
  ACCOUNTS_KEY: ${ACCOUNTS_KEY:?put it into deploy/.env, see docs/deploy.md}
  S3_ROOT_KEY: ${S3_ROOT_KEY:-}
  S3_ROOT_SECRET: ${S3_ROOT_SECRET:-}

services:
  rabbitmq: # without a volume: no message outlives a request
    image: ${RABBITMQ_IMAGE:-rabbitmq:3.13}
    restart: unless-stopped
    environment:
      RABBITMQ_DEFAULT_USER: gostore
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_PASSWORD:-gostore}
    healthcheck:
      <<: *healthcheck
      test: [CMD, bash, -c, "</dev/tcp/localhost/5672"]

  elasticsearch:
    image: ${ES_IMAGE:-docker.elastic.co/elasticsearch/elasticsearch:7.17.28}
    restart: unless-stopped
    environment:
      discovery.type: single-node
      xpack.security.enabled: "false"
      ES_JAVA_OPTS: ${ES_JAVA_OPTS:--Xms512m -Xmx512m}
    volumes: ["metadata:/usr/share/elasticsearch/data"]
    healthcheck: # the image may have no curl
      <<: *healthcheck
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/localhost/9200 && printf 'GET /_cluster/health HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '200 OK' <&3"]

  # A service listens on the address of its own name, so that is also what it announces.
  data-1:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-1:12345", STORE_ROOT: /data}
    volumes: ["data-1:/data"]
  data-2:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-2:12345", STORE_ROOT: /data}
    volumes: ["data-2:/data"]
  data-3:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-3:12345", STORE_ROOT: /data}
    volumes: ["data-3:/data"]
  data-4:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-4:12345", STORE_ROOT: /data}
    volumes: ["data-4:/data"]
  data-5:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-5:12345", STORE_ROOT: /data}
    volumes: ["data-5:/data"]
  data-6:
    <<: *data
    environment: {<<: *broker, LISTEN_ADDRESS: "data-6:12345", STORE_ROOT: /data}
    volumes: ["data-6:/data"]

  api-1:
    <<: *api
    environment: {<<: *metadata, LISTEN_ADDRESS: "api-1:12351", S3_ADDRESS: "api-1:9000"}
    ports: ["127.0.0.1:${API_1_PORT:-12351}:12351", "127.0.0.1:${S3_1_PORT:-9000}:9000"]
  api-2:
    <<: *api
    environment: {<<: *metadata, LISTEN_ADDRESS: "api-2:12351", S3_ADDRESS: "api-2:9000"}
    ports: ["127.0.0.1:${API_2_PORT:-12352}:12351", "127.0.0.1:${S3_2_PORT:-9001}:9000"]

  maintenance: # from chapter 8 on; one machine needs no standby
    <<: *service
    command: [/maintenance]
    depends_on: [rabbitmq, elasticsearch, data-1, data-2, data-3, data-4, data-5, data-6]
    healthcheck:
      <<: *healthcheck
      test: [CMD, /maintenance, -health]
    environment: {<<: *broker, LISTEN_ADDRESS: "maintenance:12360", ES_SERVER: "http://elasticsearch:9200"}
    ports: ["127.0.0.1:${MAINTENANCE_PORT:-12360}:12360"]

  admin: # from chapter 12 on; "up" does not start it: docker compose run --rm admin status
    <<: *service
    profiles: [admin]
    restart: "no"
    entrypoint: [/admin]
    environment: *metadata

volumes: {metadata: , spool: , data-1: , data-2: , data-3: , data-4: , data-5: , data-6: }
