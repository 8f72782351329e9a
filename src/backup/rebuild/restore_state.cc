#include "backup/rebuild/restore_state.h"
