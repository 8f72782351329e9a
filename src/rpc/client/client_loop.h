#pragma once

#include "rpc/completions.h"

namespace etalon::rpc {

// The loop of the streams of a program that has no loop of its own: one thread, from the first call
// of this function on and for as long as the process lives.
Loop ClientLoop();

}  // namespace etalon::rpc
