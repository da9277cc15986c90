// The earlier path of common/core/number_text.h.
#pragma once

#include "common/core/number_text.h"
