/* Option files of MariaDB and MySQL. The client library reads them differently from the servers'
 * own clients: it takes a flag without "=1" for off, and ignores ssl-mode, protocol=tcp and most of
 * an !includedir. The participant therefore reads the files itself, and gives the library one file
 * that it cannot misread. */
#ifndef PARTICIPANT_DATABASE_OPTION_FILE_H
#define PARTICIPANT_DATABASE_OPTION_FILE_H

#include "lib/cluster/database_url.h"

struct client_options {
    struct writer text;   /* The file for the library. */
    enum mariadb_tls tls; /* What the files and the URL demand together. */
    bool names_authority; /* They give ssl-ca or ssl-capath. */
    char why[DETAIL_BYTES_MAX];
};

/* Reads the URL's defaults-file, or else the standard files, and adds the URL's own settings.
 * Returns false with a message in out->why. The caller frees out->text in either case. */
bool option_file_read(const struct mariadb_url *url, struct client_options *out);

#endif
