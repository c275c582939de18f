/* A database as a user names it on the command line: [NAME=]URL, where the URL may have been pasted
 * from an application's settings, with its quotes and its password. */
#ifndef TOOLS_COMMON_PASTED_URL_H
#define TOOLS_COMMON_PASTED_URL_H

struct pasted_url {
    char *argument;  /* This is [NAME=]URL without quotes or a password. */
    const char *url; /* It points into `argument`, and may stand in a cluster file. */
    char *password;  /* It is decoded, or NULL if there is none. */
};

/* Returns NULL, or a sentence as database_url_refusal() does. The caller frees `out` in either
 * case. The function erases `text`, because other users can read the arguments of a process. */
const char *pasted_url_take(char *text, struct pasted_url *out);
void pasted_url_free(struct pasted_url *pasted);

#endif
