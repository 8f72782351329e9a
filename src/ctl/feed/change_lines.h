#pragma once

#include <string>

#include "etalon/watch.h"

namespace etalon::ctl {

// One line of JSON for each dropped space, and then for each event. A change has the members of
// an EnvelopeLine.
std::string ChangeLines(const client::ChangeBatch& batch);

}  // namespace etalon::ctl
