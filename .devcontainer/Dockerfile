# Debian with all that `make demo` and `make test` need, for macOS and Windows. Other targets
# install their packages by sudo. The build context is tools/.
FROM debian:12
COPY setup.sh /tmp/setup/
RUN cd /tmp/setup && ./setup.sh build test && apt-get install -y -qq --no-install-recommends sudo && \
    rm -rf /tmp/setup
RUN useradd --create-home --shell /bin/bash student && echo 'student ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/student
