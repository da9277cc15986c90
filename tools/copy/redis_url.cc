#include "tools/copy/redis_url.h"

#include <algorithm>
#include <charconv>

#include "common/core/number_text.h"

namespace kv::copy {
namespace {

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      plain += text[i];
      continue;
    }
    const std::string_view digits = text.substr(i + 1, 2);
    unsigned byte = 0;
    const char* const end = digits.data() + digits.size();
    if (digits.size() < 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) {
      return std::nullopt;
    }
    plain += static_cast<char>(byte);
    i += 2;
  }
  return plain;
}

Result<> read_login(std::string_view text, RedisUrl& url) {
  const std::size_t colon = std::min(text.find(':'), text.size());
  const auto user = percent_decoded(text.substr(0, colon));
  const auto password = percent_decoded(text.substr(std::min(colon + 1, text.size())));
  if (!user || !password) {
    return Error{"its user or password has a % without two hexadecimal digits: write %25 for %"};
  }
  url.user = *user;
  url.password = *password;
  return {};
}

Result<> read_host_and_port(std::string_view text, RedisUrl& url) {
  const bool has_port = text.find(':') != text.npos && !text.ends_with(']');
  const std::string address = std::string{text} + (has_port ? "" : ":6379");
  if (address.starts_with(':') || !host::read_endpoint(address, url.endpoint).empty() ||
      url.endpoint.port == 0) {
    return Error{"it needs HOST, HOST:PORT or [IPv6]:PORT, with a port from 1 to 65535"};
  }
  return {};
}

}  // namespace

Result<RedisUrl> read_redis_url(std::string_view text) {
  RedisUrl url;
  url.has_tls = text.starts_with("rediss://");
  if (!url.has_tls && !text.starts_with("redis://")) {
    return Error{"it must begin with redis://, or with rediss:// for TLS"};
  }
  text.remove_prefix(text.find("//") + 2);
  if (const std::size_t at = text.rfind('@'); at != text.npos) {
    if (const auto read = read_login(text.substr(0, at), url); !read) {
      return read.error();
    }
    text.remove_prefix(at + 1);
  }
  if (text.find_first_of("?#") != text.npos) {
    return Error{"it takes no options after ? or #"};
  }
  const std::size_t slash = std::min(text.find('/'), text.size());
  if (const auto read = read_host_and_port(text.substr(0, slash), url); !read) {
    return read.error();
  }
  if (slash + 1 < text.size()) {
    url.database = wire::integer_of<std::uint32_t>(text.substr(slash + 1));
    if (!url.database) {
      return Error{"only the number of a database may follow its /"};
    }
  }
  return url;
}

}  // namespace kv::copy
