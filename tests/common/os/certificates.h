// Certificates for one test: an authority, and what it signs.
#pragma once

#include <filesystem>
#include <string>

#include "common/os/sockets/tls.h"

namespace kv::host {

/// A folder of PEM files, removed at the end. No authority() trusts another one.
class Certificates {
 public:
  Certificates();
  Certificates(const Certificates&) = delete;
  Certificates& operator=(const Certificates&) = delete;
  ~Certificates();

  /// The file of a new authority with this name. If `signer` is given, that authority signs it.
  std::string authority(const std::string& name, const std::string& signer = "");
  /// A certificate signed by `signer` (a name given to authority()), its key, and that authority's
  /// file to trust. It is for `name` and localhost. `usage`: its only purpose, such as
  /// "serverAuth".
  TlsFiles signed_by(const std::string& signer, const std::string& name,
                     const std::string& usage = "");

  std::string file(const std::string& name) const { return (folder_ / name).string(); }

 private:
  struct Signer;

  std::filesystem::path folder_;
};

}  // namespace kv::host
