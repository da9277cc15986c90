# The compiler, the libraries and the main tools of the tests, without root. See docs/BUILDING.md.
name: quintet
channels:
  - conda-forge
  - nodefaults
dependencies:
  - gcc=16
  - gxx=16
  - binutils
  - sysroot_linux-64=2.34
  - make
  - cmake>=4.4
  - ninja
  - pkg-config
  - libboost-devel>=1.81
  - libevent
  - openssl>=3
  - fmt
  - spdlog>=1.15  # older packages have their own copy of fmt
  - cli11
  - xxhash
  - lua=5.1
  - jemalloc>=5.3
  # For `make test`.
  - git
  - python=3.13
  - pytest
  - redis-py
  - redis-server
  - pymemcache
  - xz
