#include "sim/stores.h"

#include <cstddef>
#include <utility>

#include "engine/store/memory/memory_store.h"
#include "engine/store/testing/cold_store.h"

namespace etalon::sim {

std::unique_ptr<store::StoreFactory> SeededStores(SimWorld& world, const NodeName& storage) {
  SimDisk& disk = world.disk(storage);
  auto memory = std::make_unique<store::MemoryStoreFactory>(disk);
  Random random = world.random().Fork();
  if (random.Chance(1, 2)) return memory;
  const std::size_t slots = std::size_t{1} << random.Below(9);
  return std::make_unique<store::ColdStoreFactory>(
      std::move(memory),
      std::make_shared<store::SimCache>(slots, [&disk] { return disk.in_read_job(); }));
}

}  // namespace etalon::sim
