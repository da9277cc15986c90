#include "tools/logs/trace_page.h"

#include "tools/logs/space_time.h"

namespace kv::logs {
namespace {

constexpr std::string_view page = R"page(<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Quintet: one operation</title>
<style>@STYLE@</style></head><body>
<h1 id="title"></h1>
<p class="soft">@LEGEND@</p>
<p id="words" class="words" aria-live="polite"></p>
<svg id="space"></svg>
<script type="application/json" id="data">@DATA@</script>
<script>
"use strict";
@SPACE_TIME@
const data = JSON.parse(document.getElementById("data").textContent);
document.getElementById("title").textContent = "The path of " + data.op;
const tell = words => { document.getElementById("words").textContent = words; };
drawSpaceTime(document.getElementById("space"), data, tell);
tell(data.words);
</script></body></html>
)page";

}  // namespace

std::string trace_html(const std::string& op, const std::string& words,
                       const std::vector<Step>& steps, std::uint32_t nodes) {
  return fill_page(page, script_json(space_time_data(op, words, steps, nodes)));
}

}  // namespace kv::logs
