#include "tools/copy/redis_url.h"

#include <event2/http.h>

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "common/core/number_text.h"
#include "common/os/flags.h"

namespace kv::copy {
namespace {

std::optional<std::string> percent_decoded(std::string_view text) {
  std::size_t bytes = 0;
  const std::unique_ptr<char, void (*)(void*)> plain{
      evhttp_uridecode(std::string{text}.c_str(), /*decode_plus=*/0, &bytes), std::free};
  // libevent keeps a % without two digits as it is. Each valid one makes the text 2 bytes shorter.
  const auto escapes = static_cast<std::size_t>(std::ranges::count(text, '%'));
  return plain && bytes + 2 * escapes == text.size()
             ? std::optional{std::string{plain.get(), bytes}}
             : std::nullopt;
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

}  // namespace

Result<RedisUrl> read_redis_url(std::string_view text) {
  RedisUrl url;
  url.has_tls = text.starts_with("rediss://");
  if (!url.has_tls && !text.starts_with("redis://")) {
    return Error{"it must begin with redis://, or with rediss:// for TLS"};
  }
  text.remove_prefix(text.find("//") + 2);
  // libevent's parser of URLs would refuse a password with / or @, and an IPv6 address with a zone.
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
  const std::string_view server = text.substr(0, slash);
  const bool has_port = server.find(':') != server.npos && !server.ends_with(']');
  const std::string address = std::string{server} + (has_port ? "" : ":6379");
  if (address.starts_with(':') || !host::assign(url.endpoint, host::read_endpoint(address)) ||
      url.endpoint.port == 0) {
    return Error{"it needs HOST, HOST:PORT or [IPv6]:PORT, with a port from 1 to 65535"};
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
