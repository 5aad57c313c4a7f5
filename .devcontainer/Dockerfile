# Node, and the Linux tools that Faultline needs for `--world namespaces`. Faultline itself is a dependency of your project.
# docs/guides/container.md has the flags that the container needs.
ARG BASE=docker.io/library/node:24-bookworm-slim
FROM ${BASE}

# More Debian packages for the system under test, like "postgresql redis-server".
ARG PACKAGES=""

# iproute2, nftables: the private network. perl: `faultline crash` and images. skopeo, ca-certificates: images from registries.
# gcc, libc6-dev: clock faults. strace: disk faults in the world `local`. python3: examples. git, procps: the editor of a dev container.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    ca-certificates gcc git iproute2 libc6-dev nftables perl procps python3 skopeo strace ${PACKAGES} \
  && rm -rf /var/lib/apt/lists/*

# A new volume gets the owner of the folder on which it is mounted.
RUN install -d -o node -g node /project /project/node_modules /project/results
USER node
WORKDIR /project
CMD ["bash"]
