#include "backup/archive/archiver.h"
