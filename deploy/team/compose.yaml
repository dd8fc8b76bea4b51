# One machine of a team's chat. `docker compose up` prints the link for the first admin.
#
# Every line of the file .env beside this one is a setting, and example.env has the usual ones. With ROUNDTABLE_JOIN_TOKEN, this
# machine joins a chat. docs/operate/containers.md has the steps.

services:
  chat:
    image: ${ROUNDTABLE_IMAGE:-roundtable}
    command: run
    # The chat's name, unless .env has ROUNDTABLE_DOMAIN or ROUNDTABLE_ADVERTISE.
    hostname: localhost
    # For Compose before 2.24, create that file, and write: env_file: .env
    env_file: [{ path: .env, required: false }]
    environment:
      ROUNDTABLE_ID: ${ROUNDTABLE_ID:-host1}
      ROUNDTABLE_BACKUP_TO: ${ROUNDTABLE_BACKUP_TO:-/backups}
      ROUNDTABLE_DIR: /data/chat
      # Messages then advise lines of .env instead of flags.
      ROUNDTABLE_COMPOSE: "yes"
      # For a warning if the chat's address has another port.
      PUBLIC_PORT: ${PUBLIC_PORT:-443}
      PRIVATE_PORT: ${PRIVATE_PORT:-7001}
      # For the health check, and for: docker compose exec chat roundtable ...
      ROUNDTABLE_CONNECT: 127.0.0.1:7001
      ROUNDTABLE_KEY_FILE: /data/chat/cluster.key
      # `backups try` needs as much space as the chat's history.
      TMPDIR: /data
    # With a domain, the chat uses the first port. Without a domain, it uses the second.
    ports:
      - ${PUBLIC_PORT:-443}:7001
      - ${PRIVATE_PORT:-7001}:7001
    volumes:
      - data:/data
      - backups:/backups
    healthcheck:
      test: [CMD, roundtable, status, --check, ready]
      interval: 5s
      timeout: 5s
      retries: 3
      start_period: 5m
    logging:
      driver: local
    stop_grace_period: 70s
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  data:
  backups:
