# An image of Roundtable: one program, which is server, client and health check.
#
#   docker build --file deploy/Dockerfile --tag roundtable .
#
# docs/operate/containers.md says how to run it.

ARG BASE_IMAGE=debian:bookworm-slim
# The version that rust-toolchain.toml names.
ARG RUST_IMAGE=rust:1.100.1-slim-bookworm

# ---- compiles the program
FROM ${RUST_IMAGE} AS builder
WORKDIR /build
COPY Cargo.toml Cargo.lock build.rs ./
COPY src ./src
COPY web ./web
COPY docs/use ./docs/use
# Named in Cargo.toml, so they have to be there.
COPY course ./course
COPY lab ./lab
COPY textbook ./textbook
ENV CARGO_PROFILE_DIST_STRIP=symbols
RUN cargo build --profile dist --locked --bin roundtable

# ---- runs it
FROM ${BASE_IMAGE}
# The server checks the certificates of push services against these. Another base image may have them already.
# Debian removes old versions of a package, so a pinned one would break the build.
# hadolint ignore=DL3008
RUN test -s /etc/ssl/certs/ca-certificates.crt \
    || { apt-get update && apt-get install --yes --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*; }
# Numbers, since Kubernetes cannot know that a name is not root's.
RUN groupadd --gid 10001 roundtable \
    && useradd --uid 10001 --gid 10001 --no-log-init --no-create-home --home-dir /nonexistent \
        --shell /usr/sbin/nologin roundtable \
    && install --directory --owner 10001 --group 10001 --mode 0750 /data /backups
COPY --from=builder /build/target/dist/roundtable /usr/local/bin/roundtable
# Inside a container the loopback is nobody else's.
ENV ROUNDTABLE_LISTEN=0.0.0.0:7001
# Servers and clients; discovery.
EXPOSE 7001/tcp 5007/udp
# The default data folder is data/ID, so each server has one of its own on the volume.
WORKDIR /
VOLUME /data
USER 10001:10001
# The server hands over what it leads, syncs its log and ends with 0. A second signal would end it at once.
STOPSIGNAL SIGTERM
# Whether it answers. Some engines start again what is unhealthy, which helps nobody who waits for a majority.
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 \
    CMD ["roundtable", "status", "--check", "alive", "--connect", "127.0.0.1:7001"]
ENTRYPOINT ["roundtable"]
CMD ["server"]
