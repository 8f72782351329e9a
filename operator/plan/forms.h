// Bootstraps each shard exactly once. The bootstrap request, called a form, is recorded before any
// replica receives it.
#pragma once

#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/restore.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Records, sends and compacts forms. Restarts an empty replica that is too old for the data format.
Steps PlanForms(const Observed& seen, const View& view, const FormatPlan& format_plan,
                const RestorePlan& restore);

}  // namespace etalon::controller
