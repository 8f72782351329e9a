// What the operator and the archiver of changes agree on.
#pragma once

namespace etalon {

// The archiver's name in ChangeFeed.consumers. No name in spec.changes.consumers can equal it.
inline constexpr char kArchiverConsumer[] = "etalon:archiver";

}  // namespace etalon
