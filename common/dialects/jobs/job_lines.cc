#include "common/dialects/jobs/job_lines.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kv::dialects {

std::vector<Bytes> JobLines::hold(std::span<const Bytes> keys, Held& held) {
  std::vector<Bytes> busy;
  for (const Bytes& key : keys) {
    const auto [line, is_free] = lines_.try_emplace(key);
    if (is_free) {
      line->second.holder = &held;
      held.push_back(key);
    } else if (line->second.holder != &held) {
      busy.push_back(key);
    }
  }
  return busy;
}

void JobLines::release(Held& held) {
  for (Bytes& key : held) {
    const auto line = lines_.find(key);
    if (line->second.jobs.empty()) {
      lines_.erase(line);
    } else {
      line->second.holder = nullptr;
      advanced_.push_back(std::move(key));
    }
  }
  held.clear();
}

void JobLines::wait(Job& job) {
  std::ranges::sort(job.keys);
  job.keys.erase(std::unique(job.keys.begin(), job.keys.end()), job.keys.end());
  for (const Bytes& key : job.keys) {
    lines_[key].jobs.push_back(&job);
  }
}

std::vector<Job*> JobLines::take(std::size_t most, Held& held) {
  std::vector<Job*> jobs;
  std::map<const Job*, std::size_t> keys_checked;  // a job is met once in each of its lines
  for (; !advanced_.empty() && jobs.size() < most; advanced_.pop_front()) {
    const auto advanced = lines_.find(advanced_.front());
    if (advanced == lines_.end() || advanced->second.jobs.empty()) {
      continue;
    }
    Job* const job = advanced->second.jobs.front();
    if (!is_first(*job, held, keys_checked[job])) {
      continue;
    }
    jobs.push_back(job);
    for (const Bytes& key : job->keys) {
      Line& line = lines_.at(key);
      line.jobs.pop_front();
      if (std::exchange(line.holder, &held) == nullptr) {
        held.push_back(key);
      }
      advanced_.push_back(key);
    }
  }
  std::ranges::stable_sort(jobs, {}, &Job::began);
  return jobs;
}

/// Whether only the group of `held` is ahead of the job, in all its lines.
bool JobLines::is_first(const Job& job, const Held& held, std::size_t& keys_checked) const {
  for (; keys_checked < job.keys.size(); ++keys_checked) {
    const Line& line = lines_.at(job.keys[keys_checked]);
    if (line.jobs.front() != &job || (line.holder != nullptr && line.holder != &held)) {
      return false;
    }
  }
  return true;
}

void JobLines::put_back(Job& job) {
  for (const Bytes& key : job.keys) {
    lines_.at(key).jobs.push_front(&job);
  }
}

std::vector<Job*> JobLines::clear() {
  std::vector<Job*> jobs;
  for (const auto& line : std::exchange(lines_, {})) {
    std::ranges::copy_if(line.second.jobs, std::back_inserter(jobs),
                         [&line](const Job* job) { return job->keys.front() == line.first; });
  }
  advanced_.clear();
  return jobs;
}

}  // namespace kv::dialects
