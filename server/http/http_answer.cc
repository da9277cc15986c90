#include "server/http/http_answer.h"

#include <event2/http.h>
#include <event2/util.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <string_view>

#include "common/os/net/event_loop.h"

namespace kv::server {
namespace {

struct HttpRequest {
  std::string_view method;
  std::string path;
  std::string_view version = "HTTP/1.1";
};

struct HttpPage {
  std::string_view status;
  std::string body;
  std::string_view type = "text/plain; charset=utf-8";
};

constexpr std::string_view http_ok = "200 OK";
constexpr std::string_view http_bad_request = "400 Bad Request";
constexpr std::string_view http_bad_method = "405 Method Not Allowed";

/// Removes the first line from `input`. Returns nothing if the line has no end yet.
std::optional<ByteView> take_http_line(ByteView& input) {
  const std::size_t end = input.find('\n');
  if (end == ByteView::npos) {
    return std::nullopt;
  }
  const ByteView line = input.substr(0, end);
  input.remove_prefix(end + 1);
  return line.substr(0, line.find_last_not_of(" \r") + 1);
}

/// Returns false if `line` is not `METHOD TARGET HTTP/1.x`.
bool read_request_line(ByteView line, HttpRequest& request) {
  const std::size_t first = line.find(' ');
  const std::size_t last = line.rfind(' ');
  const ByteView version = line.substr(last + 1);
  if (first == last || !(version.starts_with("HTTP/1.") || version == "HTTP/0.9")) {
    return false;
  }
  request.method = line.substr(0, first);
  request.version = version == "HTTP/1.0" || version == "HTTP/0.9" ? version : request.version;
  const std::string target{line.substr(first + 1, last - first - 1)};
  const std::unique_ptr<evhttp_uri, host::Release<evhttp_uri_free>> uri{
      evhttp_uri_parse_with_flags(target.c_str(), EVHTTP_URI_NONCONFORMANT)};
  const char* const path = uri ? evhttp_uri_get_path(uri.get()) : nullptr;
  request.path = path != nullptr ? path : "";
  return uri != nullptr;
}

/// Returns an error page if this header line is not acceptable.
std::optional<HttpPage> refuse_header(ByteView line, const HttpLimits& limits) {
  constexpr std::string_view length = "content-length:";
  const bool continues = line.starts_with(' ') || line.starts_with('\t');
  if (!continues && !line.contains(':')) {
    return HttpPage{http_bad_request, "a header has no colon\n"};
  }
  if (line.size() < length.size() ||
      evutil_ascii_strncasecmp(line.data(), length.data(), length.size()) != 0) {
    return std::nullopt;
  }
  line.remove_prefix(std::min(line.find_first_not_of(" \t", length.size()), line.size()));
  std::size_t bytes = 0;
  if (std::from_chars(line.data(), line.data() + line.size(), bytes).ec != std::errc{}) {
    return HttpPage{http_bad_request, "Content-Length is not a number\n"};
  }
  if (bytes > limits.body_bytes_max) {
    return HttpPage{"413 Request Entity Too Large",
                    "the request's body is too large: send the request without a body\n"};
  }
  return std::nullopt;
}

HttpPage health_page(const HttpPages& pages) {
  if (const std::optional<std::string> why = pages.why_unhealthy()) {
    return {"503 Service Unavailable", "no write can succeed: " + *why + "\n"};
  }
  return {http_ok, "ok\n"};
}

HttpPage page_for(const HttpRequest& request, const HttpPages& pages) {
  if (request.method != "GET" && request.method != "HEAD") {
    return {http_bad_method, "this method is not allowed: use GET or HEAD\n"};
  }
  if ((request.path == "/metrics" && !pages.metrics) ||
      (request.path == "/status" && !pages.status)) {
    return {"503 Service Unavailable", "the server is starting\n"};
  }
  if (request.path == "/metrics") {
    return {http_ok, pages.metrics(), "text/plain; version=0.0.4; charset=utf-8"};
  }
  if (request.path == "/status") {
    return {http_ok, pages.status(), "application/json"};
  }
  if (request.path == "/healthz") {
    return health_page(pages);
  }
  if (request.path == "/livez") {
    return {http_ok, "ok\n"};
  }
  return {"404 Not Found", "no such page: the pages are /metrics, /status, /healthz and /livez\n"};
}

Bytes format_page(const HttpRequest& request, const HttpPage& page) {
  std::array<char, 64> date{};
  evutil_date_rfc1123(date.data(), date.size(), nullptr);
  Bytes answer{request.version};
  answer.append(" ").append(page.status);
  answer.append(page.status == http_bad_method ? "\r\nAllow: GET, HEAD" : "");
  answer.append("\r\nContent-Type: ").append(page.type);
  answer.append("\r\nCache-Control: no-store\r\nConnection: close\r\nDate: ").append(date.data());
  answer.append("\r\nContent-Length: ").append(std::to_string(page.body.size())).append("\r\n\r\n");
  if (request.method != "HEAD") {
    answer += page.body;
  }
  return answer;
}

}  // namespace

std::optional<Bytes> answer_http(ByteView input, const HttpPages& pages, const HttpLimits& limits) {
  HttpRequest request;
  ByteView rest = input.substr(0, limits.header_bytes_max);
  std::optional<ByteView> line = take_http_line(rest);
  if (line && !read_request_line(*line, request)) {
    return format_page(request, {http_bad_request, "this is not an HTTP/1 request\n"});
  }
  while ((line = take_http_line(rest))) {
    if (line->empty()) {
      return format_page(request, page_for(request, pages));
    }
    if (const std::optional<HttpPage> refusal = refuse_header(*line, limits)) {
      return format_page(request, *refusal);
    }
  }
  if (input.size() >= limits.header_bytes_max) {
    return format_page(request, {http_bad_request, "the headers are too long\n"});
  }
  return std::nullopt;
}

}  // namespace kv::server
