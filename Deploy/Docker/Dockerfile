# Builds an image of `raft` from source, for the builder's processor. In the root of a clone:
#   docker build -t swift-raft -f Deploy/Docker/Dockerfile .

# The development container is this stage alone.
FROM docker.io/library/swift:6.3-bookworm AS tools
RUN apt-get update \
    && apt-get install -y --no-install-recommends libssl-dev liblmdb-dev libprotobuf-c-dev libsqlite3-dev pkg-config \
        protobuf-c-compiler curl git perl procps python3 python3-pip xz-utils \
    && rm -rf /var/lib/apt/lists/*

FROM tools AS build
WORKDIR /swift-raft
COPY . .
RUN --mount=type=cache,target=/swift-raft/.build,sharing=locked \
    swift build -c release --static-swift-stdlib --product raft \
    && strip --strip-debug -o /raft .build/release/raft \
    && cp "$(.ci/packaging/backtracer)" /swift-backtrace \
    && .ci/packaging/notices .build >/third-party-licences.txt

FROM docker.io/library/debian:12-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends liblmdb0 libprotobuf-c1 libssl3 libstdc++6 libzstd1 zlib1g \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -o 1000 -g 2000 -m 750 /var/lib/raft
COPY --from=build /raft /usr/bin/raft
COPY --from=build /swift-backtrace /usr/libexec/swift/
COPY --from=build /swift-raft/LICENSE /third-party-licences.txt /usr/share/doc/swift-raft/
USER 1000:2000
WORKDIR /var/lib/raft
ENV LIBDISPATCH_LOG=NO
# Swift finds its backtracer from the path by which the program is called.
ENTRYPOINT ["/usr/bin/raft"]
