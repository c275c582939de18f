/* The messages of majority prefixes. */
#include "lib/wire/messages/bodies.h"

void keep_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 3);
    participants_pack(p, &m->keep.participants);
    client_pack(p, &m->keep.client);
    pack_blob(p, m->keep.writes, OPS_BYTES_MAX);
}

void keep_unpack(struct unpack *u, struct msg *m)
{
    m->keep.participants = participants_unpack(u, 1);
    client_unpack(u, &m->keep.client);
    m->keep.writes = unpack_blob(u, 1, OPS_BYTES_MAX, "writes");
}

void members_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    pack_blob(p, m->members.body, MEMBERS_BYTES_MAX);
}

void members_unpack(struct unpack *u, struct msg *m)
{
    m->members.body = unpack_blob(u, 1, MEMBERS_BYTES_MAX, "body");
}
