// Counts the private methods and the fields of each class, and limits both.
//
// A class declares all its methods, so the counts don't depend on the files that define them. A
// nested class counts by itself. Static data is not a field. The code is read as text, so members
// that a macro declares are not counted.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace kv::tools {

inline constexpr std::size_t private_methods_max = 45;
inline constexpr std::size_t fields_max = 30;

struct ClassSize {
  std::string name;      // with the classes around it, without namespaces: "RaftStore::Waiting"
  std::size_t line = 0;  // from 1
  std::size_t methods = 0;
  std::size_t private_methods = 0;
  std::size_t fields = 0;
};

/// Returns the classes, structs and unions that `code` defines, inner ones before the outer one.
/// `code` has no comments or literals: see code_of().
std::vector<ClassSize> class_sizes(std::string_view code);

/// A class that was larger when the limits came. It may shrink, but not grow.
struct LargeClass {
  std::string_view path;
  std::string_view name;
  std::size_t private_methods = 0;
  std::size_t fields = 0;
};
std::span<const LargeClass> large_classes();

struct ClassLimits {
  std::size_t private_methods = private_methods_max;
  std::size_t fields = fields_max;
};
/// Returns the general limits, raised to the counts in large_classes() if the class is listed.
ClassLimits limits_of(std::string_view path, std::string_view name);

}  // namespace kv::tools
