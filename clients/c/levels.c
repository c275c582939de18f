/* Sessions, and what the answer to a read says about itself. */
#include <stdlib.h>

#include "clients/c/request/clock.h"
#include "clients/c/handle.h"
#include "clients/c/list.h"
#include "clients/c/token.h"

assent_session *assent_session_new(assent *db)
{
    if (db == NULL)
        error_set(ASSENT_INVALID, "no handle: the argument is NULL");
    if (db == NULL || error_if_no_memory(0) != ASSENT_OK)
        return NULL;
    assent_session *s = xcalloc(1, sizeof *s);
    s->db = db;
    return s;
}

void assent_session_free(assent_session *s)
{
    free(s);
}

void assent_session_saw(assent_session *s, assent_ts ts)
{
    if (s == NULL)
        return;
    token_raise(&s->ts, ts);
    /* one that no commit has is refused to this session only, not to all that the handle does */
    if (token_possible(handle_view(s->db)->cluster, ts,
                       token_now_ms(handle_view(s->db), &s->db->clock)))
        token_raise(&s->db->heard, ts);
}

const char *assent_session_token(const assent_session *s, char *out)
{
    if (out == NULL)
        return "";
    if (s == NULL) {
        out[0] = '\0';
        return out;
    }
    return token_text(handle_view(s->db)->cluster, atomic_load(&s->ts), out);
}

assent_status assent_session_import(assent_session *s, const char *text)
{
    hlc_ts ts;
    if (s == NULL)
        return error_set(ASSENT_INVALID, "no session: the argument is NULL");
    assent_status status = token_parse(handle_view(s->db)->cluster, text,
                                       token_now_ms(handle_view(s->db), &s->db->clock), &ts);
    if (status == ASSENT_OK)
        assent_session_saw(s, ts);
    return status;
}

assent_ts assent_now(const assent *db)
{
    if (db == NULL)
        return 0;
    struct hlc clock = {atomic_load(&db->heard)};
    hlc_ts now = hlc_now(&clock, clock_stamp_ms(&db->clock));
    token_raise(&((assent *)(uintptr_t)db)->given, now); /* handles are never constants */
    return now;
}

const assent_read_info *assent_list_info(const assent_list *list)
{
    static const assent_read_info none;
    return list == NULL ? &none : list_info(list);
}
