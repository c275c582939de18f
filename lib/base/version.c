#include "lib/base/version.h"

const char version_text[] = ASSENT_VERSION;

_Static_assert(sizeof version_text <= VERSION_TEXT, "the version is too long");
