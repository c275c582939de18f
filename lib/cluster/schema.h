/* YAML files as text: into structs of strings, by a schema of libcyaml. And the cluster file's:
 * nothing here knows what its strings mean; cluster/build.c does. */
#ifndef LIB_CLUSTER_SCHEMA_H
#define LIB_CLUSTER_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>

/* ---- any YAML file ---- */

#define DOCUMENT_SECTIONS_MAX 24

struct document_form {
    int sections; /* keys at the top of the file; at most DOCUMENT_SECTIONS_MAX */
    const char *const *section;
    const void *schema; /* a cyaml_schema_value_t: a pointer to a mapping */
    const char *what;   /* "a cluster file" */
    const char *manual; /* the page that error messages refer to */
    bool plain;         /* no value has a typographic quote, dash or space */
};

extern const struct document_form cluster_form;

struct document;

/* NULL on any error, with "path:line: what is wrong: what to do" in `why`. */
struct document *document_load(const struct document_form *form, const char *text, size_t len,
                               const char *path, char *why, size_t why_size);
/* NULL is fine. */
void document_free(struct document *d);
/* What the schema describes. */
void *document_root(const struct document *d);
/* The line on which entry `index` of a section stands, or the section itself for -1; 0: unknown. */
unsigned document_line(const struct document *d, int section, int index);
/* What the text says where a file says yes or no: any spelling of YAML 1.1 or of the core schema of
 * 1.2. False for anything else. */
bool document_boolean(const char *text, bool *out);

/* ---- the cluster file ---- */

/* The keys at the top of the file. */
enum cluster_section {
    SECTION_CLUSTER,
    SECTION_TIMES,
    SECTION_DATACENTERS,
    SECTION_NODES,
    SECTION_CLIENTS,
    SECTION_PLACEMENT,
    SECTIONS,
};

struct cluster_strings {
    char **text;
    unsigned n;
};

/* Everything is a string, numbers and booleans too: libcyaml takes "5ms" for the number 5, "010"
 * for 8 and "nope" for true. */
struct cluster_document_route {
    char *from, *address;
};

struct cluster_document_node {
    char *id, *name, *role, *datacenter, *address;
    char *database, *connections, *branch_timeout, *journal, *combine, *service, *call_timeout;
    char *standby_of, *drained;
    struct cluster_strings keys;
    struct cluster_document_route *route;
    unsigned routes;
};

struct cluster_document_grant {
    char *prefix;
    struct cluster_strings rights;
};

struct cluster_document_client {
    char *name;
    char *admin; /* NULL: not given */
    struct cluster_strings keys;
    struct cluster_document_grant *grant;
    unsigned grants;
};

struct cluster_document_placement {
    char *prefix;
    struct cluster_strings participants, followers;
    char *min_replicas; /* NULL: not given */
    char *merge;        /* NULL: not given */
    char *writes;       /* NULL: not given */
};

struct cluster_document_identity {
    char *id, *name, *epoch;
};

struct cluster_document_times {
    char *in_doubt_timeout, *retention, *clock_ahead, *txid_skew, *lease; /* NULL: not given */
    char *slow_replica;
};

struct cluster_document {
    struct cluster_document_identity cluster;
    struct cluster_document_times times;
    struct cluster_strings datacenters;
    struct cluster_document_node *node;
    unsigned nodes;
    struct cluster_document_client *client;
    unsigned clients;
    struct cluster_document_placement *placement;
    unsigned placements;
};

/* NULL on any error, with "path:line: what is wrong: what to do" in `why`. Its root is a struct
 * cluster_document, whose strings may be changed in place, never made longer. */
struct document *cluster_schema_load(const char *text, size_t len, const char *path, char *why,
                                     size_t why_size);

#endif
