#include <lmdb.h>

// Whoever calls LMDB verifies its pages first.
#include "../CIndexPages/include/CIndexPages.h"
