# .ci/package packages && docker build -t swift-raft:VERSION --build-context packages=packages Deploy/Kubernetes
FROM debian:12-slim
RUN --mount=from=packages,target=/packages \
    apt-get update && apt-get install -y --no-install-recommends /packages/swift-raft_*.deb && rm -rf /var/lib/apt/lists/*
USER 1000:2000
ENV LIBDISPATCH_LOG=NO
# Swift finds its backtracer from the path by which the program is called.
ENTRYPOINT ["/usr/bin/raft"]
