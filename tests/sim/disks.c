#include "tests/sim/disks_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/bytes.h"

static struct disks *current;

struct disks *disks_current(void)
{
    return current;
}

static bool one_in(struct disks *d, uint64_t n)
{
    return prng_below(&d->prng, n) == 0;
}

/* ---- machines and files ---- */

static struct disk_machine *machine_of(struct disks *d, const char *path)
{
    const char *end = strchr(path + 1, '/');
    size_t len = end == NULL ? strlen(path) : (size_t)(end - path);
    struct disk_machine *m;
    for (m = d->machines; m != NULL; m = m->next)
        if (strlen(m->name) == len && memcmp(m->name, path, len) == 0)
            return m;
    m = xcalloc(1, sizeof *m);
    m->disks = d;
    snprintf(m->name, sizeof m->name, "%.*s", (int)len, path);
    m->state.room = UINT64_MAX;
    m->next = d->machines;
    d->machines = m;
    return m;
}

struct disk_node *disks_find(struct disks *d, const char *path)
{
    struct disk_node *n;
    LIST_FOREACH (n, &machine_of(d, path)->nodes, link)
        if (!n->removed && strcmp(n->path, path) == 0)
            return n;
    return NULL;
}

struct disk_node *disks_make(struct disks *d, const char *path)
{
    struct disk_node *n = xcalloc(1, sizeof *n);
    n->machine = machine_of(d, path);
    n->path = xstrdup(path);
    LIST_INSERT_HEAD(&n->machine->nodes, n, link);
    return n;
}

static void page_free(struct disk_page *p)
{
    free(p->now);
    free(p->synced);
    memset(p, 0, sizeof *p);
}

static void node_free(struct disk_node *n)
{
    LIST_REMOVE(n, link);
    for (uint32_t i = 0; i < n->pages; i++)
        page_free(&n->page[i]);
    free(n->page);
    free(n->path);
    free(n);
}

/* A removed file lives as long as somebody has it open, or may still come back. */
static void node_release(struct disk_node *n)
{
    if (n->removed && !n->entry_synced && n->handles == 0)
        node_free(n);
}

void disks_remove(struct disk_node *n)
{
    n->removed = true;
    node_release(n);
}

bool disks_handle_alive(const struct disk_handle *h)
{
    return h->node != NULL && h->life == h->node->machine->life && !h->node->machine->state.dead;
}

void disks_handle_open(struct disk_handle *h, struct disk_node *n)
{
    h->node = n;
    h->life = n->machine->life;
    n->handles++;
}

void disks_handle_close(struct disk_handle *h)
{
    struct disk_node *n = h->node;
    h->node = NULL;
    if (n == NULL)
        return;
    if (n->locked_by == h)
        n->locked_by = NULL;
    n->handles--;
    node_release(n);
}

/* ---- faults ---- */

enum operation {
    OPERATION_READ = 1,
    OPERATION_WRITE = 2,
    OPERATION_COMMIT = 4,
    OPERATION_TRUNCATE = 8,
    OPERATION_SYNC = 16
};

/* Whether the armed fault strikes this operation. */
static bool strikes(struct disk_machine *m, enum operation operation)
{
    static const unsigned concerns[] = {
        [DISKS_FAULT_POWER] =
            OPERATION_WRITE | OPERATION_COMMIT | OPERATION_TRUNCATE | OPERATION_SYNC,
        [DISKS_FAULT_POWER_IN_A_COMMIT] = OPERATION_COMMIT,
        [DISKS_FAULT_WRITE_ERROR] = OPERATION_WRITE | OPERATION_COMMIT,
        [DISKS_FAULT_SYNC_ERROR] = OPERATION_SYNC,
        [DISKS_FAULT_READ_ERROR] = OPERATION_READ,
    };
    if (!m->state.armed || (concerns[m->fault] & operation) == 0 || --m->countdown > 0)
        return false;
    m->state.armed = false;
    m->state.fired = m->state.unmended = true;
    m->state.dead = m->fault == DISKS_FAULT_POWER || m->fault == DISKS_FAULT_POWER_IN_A_COMMIT;
    return true;
}

void disks_arm(struct disks *d, const char *machine, enum disks_fault fault, uint32_t n)
{
    struct disk_machine *m = machine_of(d, machine);
    m->state.armed = true;
    m->state.fired = false;
    m->fault = fault;
    m->countdown = n == 0 ? 1 : n;
}

struct disk_state *disks_state(struct disks *d, const char *machine)
{
    return &machine_of(d, machine)->state;
}

static uint64_t used_by(const struct disk_machine *m)
{
    uint64_t sum = 0;
    const struct disk_node *n;
    LIST_FOREACH (n, &m->nodes, link)
        sum += n->removed && n->handles == 0 ? 0 : n->size;
    return sum;
}

uint64_t disks_used(struct disks *d, const char *machine)
{
    return used_by(machine_of(d, machine));
}

/* ---- content ---- */

static bool all_zero(const uint8_t *data, size_t len)
{
    return data[0] == 0 && memcmp(data, data + 1, len - 1) == 0;
}

static void need_pages(struct disk_node *n, uint64_t size)
{
    uint32_t pages = (uint32_t)((size + DISK_PAGE - 1) / DISK_PAGE);
    if (pages <= n->pages)
        return;
    uint32_t more = pages < 2 * n->pages ? 2 * n->pages : pages;
    n->page = xrealloc(n->page, more * sizeof *n->page);
    memset(n->page + n->pages, 0, (more - n->pages) * sizeof *n->page);
    n->pages = more;
}

/* Bytes of one page. Durable: the bytes are synced at once, and only they. */
static void page_write(struct disk_page *p, const uint8_t *data, size_t len, size_t at,
                       bool durable)
{
    if (p->now == NULL && !p->dirty && durable && len == DISK_PAGE && all_zero(data, len))
        return;
    if (!durable && !p->dirty) {
        p->synced = p->now;
        p->now = xcalloc(1, DISK_PAGE);
        if (p->synced != NULL)
            memcpy(p->now, p->synced, DISK_PAGE);
        p->dirty = true;
    }
    p->doomed = false;
    if (p->now == NULL)
        p->now = xcalloc(1, DISK_PAGE);
    memcpy(p->now + at, data, len);
    if (durable && p->dirty) {
        if (p->synced == NULL)
            p->synced = xcalloc(1, DISK_PAGE);
        memcpy(p->synced + at, data, len);
    }
}

static void node_write(struct disk_node *n, const uint8_t *data, size_t len, uint64_t at,
                       bool durable)
{
    need_pages(n, at + len);
    while (len > 0) {
        size_t inside = (size_t)(at % DISK_PAGE);
        size_t part = MIN(DISK_PAGE - inside, len);
        page_write(&n->page[at / DISK_PAGE], data, part, inside, durable);
        data += part;
        at += part;
        len -= part;
    }
    if (at > n->size)
        n->size = at;
    if (durable && at > n->synced_size)
        n->synced_size = at;
}

int disks_read(struct disk_handle *h, void *data, size_t len, uint64_t at, size_t *got)
{
    struct disk_node *n = h->node;
    uint8_t *out = data;
    *got = 0;
    if (!disks_handle_alive(h) || strikes(n->machine, OPERATION_READ))
        return EIO;
    n->machine->disks->stats.reads++;
    if (at >= n->size)
        return 0;
    if (len > n->size - at)
        len = (size_t)(n->size - at);
    *got = len;
    while (len > 0) {
        size_t inside = (size_t)(at % DISK_PAGE);
        size_t part = MIN(DISK_PAGE - inside, len);
        const uint8_t *page = n->page[at / DISK_PAGE].now;
        if (page == NULL)
            memset(out, 0, part);
        else
            memcpy(out, page + inside, part);
        out += part;
        at += part;
        len -= part;
    }
    return 0;
}

/* Some sectors of the write take place, others do not. */
static void write_in_part(struct disk_node *n, const uint8_t *data, size_t len, uint64_t at,
                          bool durable)
{
    struct disks *d = n->machine->disks;
    uint64_t mode = prng_below(&d->prng, 3); /* nothing; a beginning; any sectors */
    uint64_t whole = prng_below(&d->prng, len / DISK_SECTOR + 2);
    if (durable && one_in(d, 2)) { /* much of it may be padding: it ends early */
        mode = 1;
        whole = 1 + prng_below(&d->prng, 3);
    }
    for (uint64_t sector = 0; len > 0; sector++) {
        size_t part = MIN(DISK_SECTOR - at % DISK_SECTOR, len);
        if (mode == 1 ? sector < whole : mode == 2 && one_in(d, 2))
            node_write(n, data, part, at, durable && one_in(d, 2));
        data += part;
        at += part;
        len -= part;
    }
}

int disks_write(struct disk_handle *h, const void *data, size_t len, uint64_t at, bool durable)
{
    struct disk_node *n = h->node;
    if (!disks_handle_alive(h))
        return EIO;
    struct disk_machine *m = n->machine;
    uint64_t growth = at + len > n->size ? at + len - n->size : 0;
    uint64_t takes = m->state.elsewhere ? len : growth;
    if (takes > 0 && m->state.room != UINT64_MAX && used_by(m) + takes > m->state.room) {
        if (m->state.elsewhere && growth == 0 && m->state.room > 0 && one_in(m->disks, 2))
            write_in_part(n, data, len, at, durable);
        return ENOSPC;
    }
    m->disks->stats.writes++;
    bool commit = durable && len >= 2 * DISK_SECTOR &&
                  !all_zero((const uint8_t *)data + DISK_SECTOR, DISK_SECTOR);
    if (strikes(m, commit ? OPERATION_COMMIT : OPERATION_WRITE)) {
        write_in_part(n, data, len, at, durable);
        return EIO;
    }
    m->disks->stats.syncs += durable;
    node_write(n, data, len, at, durable);
    return 0;
}

int disks_truncate(struct disk_handle *h, uint64_t size)
{
    struct disk_node *n = h->node;
    if (!disks_handle_alive(h) || strikes(n->machine, OPERATION_TRUNCATE))
        return EIO;
    /* What is cut off reads as zeros when the file grows again. */
    if (size < n->size) {
        static const uint8_t zero[DISK_PAGE];
        for (uint64_t at = size; at < n->size; at += DISK_PAGE)
            node_write(n, zero, MIN(DISK_PAGE, n->size - at), at, false);
        n->truncated_at = n->truncated && n->truncated_at < size ? n->truncated_at : size;
        n->truncated = true;
    }
    need_pages(n, size);
    n->size = size;
    return 0;
}

int disks_sync(struct disk_handle *h)
{
    struct disk_node *n = h->node;
    if (!disks_handle_alive(h))
        return EIO;
    struct disks *d = n->machine->disks;
    bool fails = strikes(n->machine, OPERATION_SYNC);
    bool power = n->machine->state.dead;
    d->stats.syncs++;
    /* No part of a truncation is there before all of it: node_lose_power says whether it is. */
    if (fails && power && n->truncated)
        return EIO;
    for (uint32_t i = 0; i < n->pages; i++) {
        struct disk_page *p = &n->page[i];
        if (!p->dirty || p->doomed)
            continue;
        if (fails && !(power && one_in(d, 2))) {
            p->doomed = !power;
            continue;
        }
        free(p->synced);
        p->synced = NULL;
        p->dirty = false;
    }
    if (fails)
        return EIO;
    n->synced_size = n->size;
    n->truncated = false;
    return 0;
}

/* What is there and what is gone is so for good. */
int disks_sync_directory(struct disk_machine *m)
{
    struct disk_node *n, *next;
    if (m->state.dead || strikes(m, OPERATION_SYNC))
        return EIO;
    LIST_FOREACH_SAFE (n, &m->nodes, link, next) {
        n->entry_synced = !n->removed;
        node_release(n);
    }
    return 0;
}

/* ---- losses ---- */

/* A dirty page after a loss of power: each sector as it was synced or as it was written. */
static void page_lose(struct disks *d, struct disk_page *p, uint64_t mode)
{
    static const uint8_t zero[DISK_PAGE];
    const uint8_t *synced = p->synced == NULL ? zero : p->synced;
    for (size_t at = 0; at < DISK_PAGE; at += DISK_SECTOR) {
        bool keep = !p->doomed && (mode == 1 || (mode == 2 && one_in(d, 2)));
        if (keep)
            d->stats.torn_writes++;
        else
            memcpy(p->now + at, synced + at, DISK_SECTOR);
    }
    free(p->synced);
    p->synced = NULL;
    p->dirty = false;
    p->doomed = false;
}

/* What was cut off is there again, with all that it held, or it is gone for good: a file system
 * does that at once. */
static void truncation_lose_power(struct disks *d, struct disk_node *n)
{
    bool undone = one_in(d, 2);
    uint32_t first = (uint32_t)((n->truncated_at + DISK_PAGE - 1) / DISK_PAGE);
    for (uint32_t i = first; i < n->pages; i++) {
        struct disk_page *p = &n->page[i];
        if (!p->dirty)
            continue;
        if (undone) {
            free(p->now);
            p->now = p->synced;
            p->dirty = p->doomed = false;
        } else {
            free(p->synced);
        }
        p->synced = NULL;
    }
    if (undone)
        n->size = n->synced_size;
    else if (n->synced_size > n->truncated_at)
        n->synced_size = n->truncated_at;
    n->truncated = false;
}

/* Behind its end a file has zeros, for when it grows again. */
static void cut_end(struct disk_node *n)
{
    uint32_t whole = (uint32_t)(n->size / DISK_PAGE);
    size_t inside = (size_t)(n->size % DISK_PAGE);
    if (inside > 0 && n->page[whole].now != NULL)
        memset(n->page[whole].now + inside, 0, DISK_PAGE - inside);
    for (uint32_t i = whole + (inside > 0); i < n->pages; i++)
        page_free(&n->page[i]);
}

static void node_lose_power(struct disks *d, struct disk_node *n)
{
    if (n->truncated)
        truncation_lose_power(d, n);
    uint64_t file_mode = prng_below(&d->prng, 4); /* nothing, all, sectors, each page its own way */
    for (uint32_t i = 0; i < n->pages; i++) {
        if (!n->page[i].dirty)
            continue;
        page_lose(d, &n->page[i], file_mode == 3 ? prng_below(&d->prng, 3) : file_mode);
    }
    if (n->size != n->synced_size) {
        uint64_t low = MIN(n->size, n->synced_size), high = MAX(n->size, n->synced_size);
        uint64_t how = prng_below(&d->prng, 3);
        n->size = how == 0   ? n->synced_size
                  : how == 1 ? n->size
                             : low + prng_below(&d->prng, high - low + 1);
    }
    n->synced_size = n->size;
    cut_end(n);
}

/* The file of this name whose entry is durable, although it was removed. */
static struct disk_node *predecessor(const struct disk_node *n)
{
    struct disk_node *p;
    LIST_FOREACH (p, &n->machine->nodes, link)
        if (p != n && p->removed && p->entry_synced && strcmp(p->path, n->path) == 0)
            break;
    return p;
}

/* Each name has what it had durably, or what it had last. */
static void directory_lose_power(struct disks *d, struct disk_machine *m)
{
    struct disk_node *n;
    LIST_FOREACH (n, &m->nodes, link) {
        if (n->removed || n->entry_synced)
            continue;
        struct disk_node *before = predecessor(n);
        bool there = one_in(d, 2);
        n->entry_synced = there;
        n->removed = !there;
        if (before != NULL) {
            before->entry_synced = !there;
            before->removed = there;
        }
    }
    LIST_FOREACH (n, &m->nodes, link)
        if (n->removed && n->entry_synced) {
            n->removed = one_in(d, 2);
            n->entry_synced = !n->removed;
        }
}

void disks_crash(struct disks *d, const char *machine, enum disks_loss loss)
{
    struct disk_machine *m = machine_of(d, machine);
    struct disk_node *n, *next;
    m->life++;
    m->state.armed = false;
    if (loss == DISKS_LOSE_POWER) {
        directory_lose_power(d, m);
        m->state.dead = false;
    }
    LIST_FOREACH_SAFE (n, &m->nodes, link, next) {
        n->locked_by = NULL;
        if (loss == DISKS_LOSE_POWER)
            node_lose_power(d, n);
        node_release(n);
    }
}

/* ---- bits ---- */

static uint8_t *synced_byte(struct disk_node *n, uint64_t at)
{
    if (at >= n->size || at / DISK_PAGE >= n->pages)
        return NULL;
    struct disk_page *p = &n->page[at / DISK_PAGE];
    return p->now == NULL || p->dirty ? NULL : p->now + at % DISK_PAGE;
}

bool disks_flip_at(struct disks *d, const char *path, uint64_t at, int bit)
{
    struct disk_node *n = disks_find(d, path);
    uint8_t *byte = n == NULL ? NULL : synced_byte(n, at);
    if (byte == NULL)
        return false;
    *byte ^= (uint8_t)(1u << bit);
    return true;
}

bool disks_flip(struct disks *d, const char *machine, char *what)
{
    struct disk_machine *m = machine_of(d, machine);
    struct disk_node *n;
    uint32_t files = 0;
    LIST_FOREACH (n, &m->nodes, link)
        files += !n->removed;
    for (int tries = 0; tries < 1000 && files > 0; tries++) {
        n = LIST_FIRST(&m->nodes);
        uint64_t nth = prng_below(&d->prng, files);
        while (n->removed || nth > 0) {
            nth -= !n->removed;
            n = LIST_NEXT(n, link);
        }
        if (n->size == 0)
            continue;
        uint64_t at = prng_below(&d->prng, n->size);
        const uint8_t *byte = synced_byte(n, at);
        if (byte == NULL || *byte == 0)
            continue;
        int bit = (int)prng_below(&d->prng, 8);
        snprintf(what, 128, "%s byte %llu bit %d", n->path, (unsigned long long)at, bit);
        return disks_flip_at(d, n->path, at, bit);
    }
    return false;
}

/* ---- copies ---- */

struct disks_copy {
    struct disk_machine machine; /* It has the files, in reverse order. */
};

static uint8_t *page_copy(const uint8_t *data)
{
    return data == NULL ? NULL : memcpy(xmalloc(DISK_PAGE), data, DISK_PAGE);
}

/* The copy becomes the first file of `m`. */
static void node_copy(struct disk_machine *m, const struct disk_node *from)
{
    struct disk_node *to = xmalloc(sizeof *to);
    *to = *from;
    to->machine = m;
    LIST_INSERT_HEAD(&m->nodes, to, link);
    to->handles = 0;
    to->locked_by = NULL;
    to->path = xstrdup(from->path);
    to->page = from->pages == 0 ? NULL : xcalloc(from->pages, sizeof *to->page);
    for (uint32_t i = 0; i < from->pages; i++) {
        to->page[i] = from->page[i];
        to->page[i].now = page_copy(from->page[i].now);
        to->page[i].synced = page_copy(from->page[i].synced);
    }
}

struct disks_copy *disks_save(struct disks *d, const char *machine)
{
    struct disks_copy *copy = xcalloc(1, sizeof *copy);
    const struct disk_node *n;
    LIST_FOREACH (n, &machine_of(d, machine)->nodes, link)
        if (!n->removed || n->entry_synced)
            node_copy(&copy->machine, n);
    return copy;
}

static void node_forget(struct disk_node *n)
{
    n->removed = true;
    n->entry_synced = false;
    node_release(n); /* a dead process may still have it open */
}

void disks_lose(struct disks *d, const char *path)
{
    struct disk_node *n = disks_find(d, path);
    if (n != NULL)
        node_forget(n);
}

void disks_load(struct disks *d, const char *machine, const struct disks_copy *copy,
                const char *but)
{
    struct disk_machine *m = machine_of(d, machine);
    struct disk_node *n, *next;
    LIST_FOREACH_SAFE (n, &m->nodes, link, next)
        if (but == NULL || strcmp(n->path, but) != 0)
            node_forget(n);
    /* In their old order, which the seed's choices go by. */
    LIST_FOREACH (n, &copy->machine.nodes, link)
        if (but == NULL || strcmp(n->path, but) != 0)
            node_copy(m, n);
}

void disks_copy_free(struct disks_copy *copy)
{
    while (copy != NULL && !LIST_EMPTY(&copy->machine.nodes))
        node_free(LIST_FIRST(&copy->machine.nodes));
    free(copy);
}

/* ---- struct disk ---- */

struct disk_file {
    struct disk_handle handle;
};

/* The root, and the directory of each machine, which is there from the first file on. */
static int file_look(void *arg, const char *path, enum disk_kind *kind)
{
    struct disks *d = arg;
    const struct disk_machine *m = machine_of(d, path);
    if (strchr(path + 1, '/') == NULL)
        *kind = path[1] == '\0' || !LIST_EMPTY(&m->nodes) ? DISK_DIRECTORY : DISK_NOTHING;
    else
        *kind = disks_find(d, path) != NULL ? DISK_FILE : DISK_NOTHING;
    return m->state.dead ? EIO : 0;
}

static int file_make_directory(void *arg, const char *path)
{
    return LIST_EMPTY(&machine_of(arg, path)->nodes) ? 0 : EEXIST;
}

static int file_sync(void *arg, const char *path)
{
    struct disks *d = arg;
    struct disk_machine *m = machine_of(d, path);
    struct disk_handle h;
    if (strchr(path + 1, '/') == NULL)
        return disks_sync_directory(m);
    struct disk_node *n = disks_find(d, path);
    if (n == NULL)
        return m->state.dead ? EIO : 0;
    disks_handle_open(&h, n);
    int error = disks_sync(&h);
    disks_handle_close(&h);
    return error;
}

static int file_remove(void *arg, const char *path)
{
    struct disk_node *n = disks_find(arg, path);
    if (machine_of(arg, path)->state.dead)
        return EIO;
    if (n == NULL)
        return ENOENT;
    disks_remove(n);
    return 0;
}

static int file_rename(void *arg, const char *from, const char *to)
{
    struct disk_node *n = disks_find(arg, from), *before = disks_find(arg, to);
    if (machine_of(arg, from)->state.dead)
        return EIO;
    if (n == NULL || n->entry_synced) /* nobody renames what a loss of power would bring back */
        return n == NULL ? ENOENT : ENOSYS;
    if (before != NULL)
        disks_remove(before);
    free(n->path);
    n->path = xstrdup(to);
    return 0;
}

static int file_open(void *arg, const char *path, enum disk_mode mode, struct disk_file **out)
{
    struct disks *d = arg;
    struct disk_node *n = disks_find(d, path);
    *out = NULL;
    if (machine_of(d, path)->state.dead)
        return EIO;
    if (n == NULL && mode != DISK_CREATE)
        return ENOENT;
    if (n != NULL && mode == DISK_CREATE)
        return EEXIST;
    if (n == NULL)
        n = disks_make(d, path);
    *out = xcalloc(1, sizeof **out);
    disks_handle_open(&(*out)->handle, n);
    return 0;
}

static int file_lock(void *arg, struct disk_file *file)
{
    const struct disk_handle **by = &file->handle.node->locked_by;
    (void)arg;
    if (!disks_handle_alive(&file->handle))
        return EIO;
    if (*by != NULL && *by != &file->handle)
        return EWOULDBLOCK;
    *by = &file->handle;
    return 0;
}

static int file_read(void *arg, struct disk_file *file, void *data, size_t len, uint64_t at,
                     size_t *got)
{
    (void)arg;
    return disks_read(&file->handle, data, len, at, got);
}

static int file_write(void *arg, struct disk_file *file, const void *data, size_t len, uint64_t at)
{
    (void)arg;
    return disks_write(&file->handle, data, len, at, true);
}

static int file_allocate(void *arg, struct disk_file *file, uint64_t len)
{
    (void)arg;
    (void)file;
    (void)len;
    return 0;
}

static void file_close(void *arg, struct disk_file *file)
{
    (void)arg;
    if (file == NULL)
        return;
    disks_handle_close(&file->handle);
    free(file);
}

/* ---- all ---- */

struct disks *disks_new(uint64_t seed)
{
    struct disks *d = xcalloc(1, sizeof *d);
    prng_seed(&d->prng, seed ^ UINT64_C(0xd15c));
    d->disk = (struct disk){.arg = d,
                            .vfs = disks_vfs_register(seed),
                            .look = file_look,
                            .make_directory = file_make_directory,
                            .sync = file_sync,
                            .remove = file_remove,
                            .rename = file_rename,
                            .open = file_open,
                            .lock = file_lock,
                            .read = file_read,
                            .write = file_write,
                            .allocate = file_allocate,
                            .close = file_close};
    current = d;
    return d;
}

void disks_free(struct disks *d)
{
    struct disk_machine *m;
    while ((m = d->machines) != NULL) {
        d->machines = m->next;
        while (!LIST_EMPTY(&m->nodes))
            node_free(LIST_FIRST(&m->nodes));
        free(m);
    }
    free(d);
    current = NULL;
}

const struct disk *disks_disk(struct disks *d)
{
    return &d->disk;
}

void disks_stats(const struct disks *d, struct disks_stats *out)
{
    *out = d->stats;
}
