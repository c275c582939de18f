/* The version that this build reports. packaging/version defines its form. */
#ifndef LIB_BASE_VERSION_H
#define LIB_BASE_VERSION_H

/* The size of a buffer that holds any version, with its terminator. */
#define VERSION_TEXT 48

/* "1.2.3" for a release, and "1.2.3+dev.COMMIT" for any other build. */
extern const char version_text[];

#endif
