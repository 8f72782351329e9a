#include "engine/store/compaction/key_sampler.h"

#include "common/bytes.h"

namespace etalon::store {

void KeySampler::Take(std::string_view key) {
  keys_.emplace_back(key.size() <= kMaxKeyBytes ? key : std::string_view());
  if (keys_.size() == kMaxKeys) {
    for (std::size_t i = 0; i < kMaxKeys / 2; ++i) keys_[i] = keys_[2 * i + random_.Below(2)];
    keys_.resize(kMaxKeys / 2);
    stride_ *= 2;
  }
  // Equal distances could coincide with a pattern in the deletions.
  next_ = keys_.size() * stride_ + random_.Below(stride_);
}

std::string KeySampler::Encode() const {
  std::string encoded;
  for (const std::string& key : keys_) PutSized(&encoded, key);
  return encoded;
}

std::vector<std::string_view> KeySampler::Decode(std::string_view encoded) {
  std::vector<std::string_view> keys;
  while (!encoded.empty()) {
    if (!GetSized(&encoded, &keys.emplace_back())) return {};
  }
  return keys;
}

}  // namespace etalon::store
