# Debian with all that `make demo` and `make test` need, for macOS and Windows. Other targets
# install their packages by sudo. The build context is tools/.
FROM docker.io/mambaorg/micromamba:debian12-slim
USER root
COPY setup.sh toolchain.sh /tmp/setup/
RUN cd /tmp/setup && ./toolchain.sh && ./setup.sh build test && \
    apt-get install -y -qq --no-install-recommends sudo && rm -rf /tmp/setup
RUN useradd --create-home --shell /bin/bash student && echo 'student ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/student
