# A demonstration: three servers that find each other by broadcasts on the network of this file, and a client. Teams use team/compose.yaml.
#
#   docker compose --file deploy/compose.yaml build
#   (umask 077; set -C; echo "ROUNDTABLE_KEY=$(docker run --rm roundtable key create)" >deploy/.env)      once: the cluster's key
#   docker compose --file deploy/compose.yaml up --detach --wait
#   docker compose --file deploy/compose.yaml run --rm client
#
# DESIGN is raft, sequencer or ring. The default is raft: containers start and stop in any order, and with raft any server
# can lead, and servers without a majority acknowledge nothing. A volume belongs to the design that wrote it.

x-server: &server
  image: ${ROUNDTABLE_IMAGE:-roundtable}
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  environment:
    ROUNDTABLE_DESIGN: ${DESIGN:-raft}
    # The cluster's key, from deploy/.env. Not a secret in a file: Compose mounts that with the owner and mode it has on the host,
    # where the container's user could read it only if everyone could.
    ROUNDTABLE_KEY: ${ROUNDTABLE_KEY:-}
    # The number of servers that found the cluster. It is needed because no peers are listed.
    ROUNDTABLE_BOOTSTRAP_EXPECT: ${ROUNDTABLE_BOOTSTRAP_EXPECT:-3}
    # The client of this demonstration has no account.
    ROUNDTABLE_GUESTS: ${ROUNDTABLE_GUESTS:-yes}
    ROUNDTABLE_ROOMS: ${ROUNDTABLE_ROOMS:-lobby}
    RUST_LOG: ${LOG:-info},roundtable::client=off
    # For `backups try`.
    TMPDIR: /data
    # Each of these is passed on if deploy/.env or the shell sets it.
    ROUNDTABLE_ACCOUNTS_MAX:
    ROUNDTABLE_ACK:
    ROUNDTABLE_AUTHORITY_FOR:
    ROUNDTABLE_BACKUP_EVERY:
    ROUNDTABLE_BACKUP_KEEP:
    ROUNDTABLE_BACKUP_TO:
    ROUNDTABLE_BUFFER_BYTES_MAX:
    ROUNDTABLE_BYTES_PER_DAY:
    ROUNDTABLE_CHAT_URL:
    ROUNDTABLE_CLIENT_QUEUE_BYTES:
    ROUNDTABLE_CLUSTER:
    ROUNDTABLE_COMPACT_AFTER:
    ROUNDTABLE_CONFIG:
    ROUNDTABLE_CONNECTIONS_MAX:
    ROUNDTABLE_CONNECTIONS_PER_ADDRESS:
    ROUNDTABLE_DISCOVERY_PORT:
    ROUNDTABLE_ELECTION:
    ROUNDTABLE_ERASE_WITHIN:
    ROUNDTABLE_FILE_BYTES_MAX:
    ROUNDTABLE_FILE_CACHE:
    ROUNDTABLE_FILE_QUOTA:
    ROUNDTABLE_FILES_AT:
    ROUNDTABLE_FRAME_BYTES_MAX:
    ROUNDTABLE_HEALTH_CHECK_INTERVAL_MS:
    ROUNDTABLE_HEALTH_CHECK_TIMEOUT_MS:
    ROUNDTABLE_HEARTBEAT_INTERVAL_MS:
    ROUNDTABLE_HISTORY_MEMORY_MAX:
    ROUNDTABLE_HTTP_PROXY:
    ROUNDTABLE_HTTP_PROXY_CREDENTIALS:
    ROUNDTABLE_HTTP_PROXY_EXCEPT:
    ROUNDTABLE_HTTP_TIMEOUT_MS:
    ROUNDTABLE_INSECURE:
    ROUNDTABLE_LISTEN_IRC:
    ROUNDTABLE_LOG:
    ROUNDTABLE_LOG_TAIL_BYTES:
    ROUNDTABLE_NO_DISCOVERY:
    ROUNDTABLE_NTP:
    ROUNDTABLE_OIDC_AUDIENCE:
    ROUNDTABLE_OIDC_CLIENT_ID:
    ROUNDTABLE_OIDC_DOMAINS:
    ROUNDTABLE_OIDC_GROUPS:
    ROUNDTABLE_OIDC_GROUPS_CLAIM:
    ROUNDTABLE_OIDC_ISSUER:
    ROUNDTABLE_OIDC_LOGIN_FOR:
    ROUNDTABLE_OIDC_PROGRAM_AUDIENCE:
    ROUNDTABLE_OIDC_PROGRAM_ISSUER:
    ROUNDTABLE_OIDC_SCOPES:
    ROUNDTABLE_OIDC_SECRET_FILE:
    ROUNDTABLE_PASSWORDS:
    ROUNDTABLE_PEERS:
    ROUNDTABLE_PUSH_CONTACT:
    ROUNDTABLE_REGISTRATION:
    ROUNDTABLE_REQUEST_SHARE:
    ROUNDTABLE_RETAIN:
    ROUNDTABLE_RETAIN_ROOM:
    ROUNDTABLE_ROOMS_MAX:
    ROUNDTABLE_ROOMS_PER_USER:
    ROUNDTABLE_S3_ADDRESSING:
    ROUNDTABLE_S3_CREDENTIALS:
    ROUNDTABLE_S3_ENDPOINT:
    ROUNDTABLE_S3_REGION:
    ROUNDTABLE_SEGMENT_BYTES:
    ROUNDTABLE_SERVER_TIMEOUT_MS:
    ROUNDTABLE_TLS_CERT:
    ROUNDTABLE_TLS_KEY:
    ROUNDTABLE_TRACE:
    ROUNDTABLE_TRACE_BYTES_MAX:
    ROUNDTABLE_TRUSTED_PROXY:
    ROUNDTABLE_WEB_HOST:
  healthcheck:
    # Stricter than the image's: a server that is cut off from its majority is shown as unhealthy.
    test: [CMD, roundtable, status, --check, ready, --connect, "127.0.0.1:7001"]
    interval: 2s
    timeout: 5s
    retries: 3
    start_period: 60s
  stop_grace_period: 70s
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Others connect to a name, since a container can have another address after a restart.
  n1:
    <<: *server
    command: server --id n1 --advertise n1:7001
    volumes: ["n1:/data"]
  n2:
    <<: *server
    command: server --id n2 --advertise n2:7001
    volumes: ["n2:/data"]
  n3:
    <<: *server
    command: server --id n3 --advertise n3:7001
    volumes: ["n3:/data"]

  # `up` does not start it.
  client:
    image: ${ROUNDTABLE_IMAGE:-roundtable}
    profiles: [client]
    command: client
    environment:
      ROUNDTABLE_NAME: ${NAME:-guest}
      ROUNDTABLE_ROOM: ${ROOM:-lobby}
      ROUNDTABLE_CLUSTER:
      ROUNDTABLE_CONNECT: n1:7001,n2:7001,n3:7001
      # The client recognises the servers by it. Users on other machines get the command that `roundtable invite` prints.
      ROUNDTABLE_KEY: ${ROUNDTABLE_KEY:-}
    healthcheck:
      disable: true
    # Forwards signals such as ctrl-c.
    init: true
    stdin_open: true
    tty: true
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on:
      n1: { condition: service_healthy }
      n2: { condition: service_healthy }
      n3: { condition: service_healthy }

volumes:
  n1:
  n2:
  n3:
