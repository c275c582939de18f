/* A secure channel over a byte stream: preface, Noise handshake, sealed records, frames. Pure: the
 * owner feeds received bytes and sends what it finds in `out` (docs/internals/wire-format.md,
 * "Channel").
 *
 *   preface     in clear, from the initiator: magic "ASNT", wire version, role, cluster id
 *   answer      in clear, from the responder after message 1: one byte, "go" or a refusal code,
 *               with its version or cluster id after the codes that are about those
 *               (unauthenticated: it only helps to explain; an initiator that is refused closes)
 *   handshake   three Noise messages, each u16 big-endian length + bytes. The prologue is the
 *               preface. Message 3 carries the initiator's hello; the responder's first record
 *               carries its own hello, or the reason why it refuses the initiator
 *   records     u16 big-endian length + sealed bytes, at most CHANNEL_RECORD_BYTES_MAX; a stream of
 *               frames is cut into records; REKEY in each direction after every
 *               CHANNEL_REKEY_RECORDS records
 *
 * The channel encodes the hello: role, node id, incarnation, epoch, set hash, name, flags and
 * protocol number. */
#ifndef LIB_WIRE_CHANNEL_H
#define LIB_WIRE_CHANNEL_H

#include "lib/protocol/protocol.h"
#include "lib/wire/noise.h"

#define CHANNEL_VERSION       2
#define CHANNEL_REKEY_RECORDS 65536u
#define CLUSTER_ID_BYTES      16

/* Release 0.6.0 sends no protocol number. It sends these flags instead, and requires them of its
 * peers, in the hello and in the status line `features`. */
#define PROTOCOL_6_FLAGS 0x1ffffffu

/* It takes the place of a cluster id while a machine joins (docs/internals/joining.md), so that
 * nodes and joining machines refuse each other. */
extern const uint8_t channel_join_id[CLUSTER_ID_BYTES];

struct hello {
    enum role role;
    node_id node; /* 0 for clients */
    uint32_t incarnation;
    uint32_t epoch;
    uint64_t set_hash;
    char name[NAME_BYTES_MAX + 1];
    uint16_t protocol; /* It is 0 if the peer predates protocol numbers. */
    /* The sender's cluster file came with a map. Its coordinators may then differ from those of
     * the file with which another node or a client has started, and the map's number decides. */
    bool file_came_with_map;
};

enum channel_state {
    CHANNEL_HANDSHAKE, /* not usable yet */
    CHANNEL_CHECK,     /* responder: the peer's hello and key are known; call channel_admit */
    CHANNEL_OPEN,
    CHANNEL_FAILED, /* channel_why() says why; send what is in channel_out(), then close */
};

struct channel;

/* Initiator: rs is the key pinned for the peer. Never NULL, but
 * CHANNEL_FAILED at once if rs is no valid key; else the first bytes to send are in out. `s` is
 * copied, and wiped when it was used. */
struct channel *channel_connect(const uint8_t cluster[CLUSTER_ID_BYTES], const struct hello *self,
                                const struct noise_keypair *s, const uint8_t rs[NOISE_KEY_BYTES]);
/* Responder. */
struct channel *channel_accept(const uint8_t cluster[CLUSTER_ID_BYTES], const struct hello *self,
                               const struct noise_keypair *s);
void channel_free(struct channel *c);

enum channel_state channel_state(const struct channel *c);
/* A sentence about CHANNEL_FAILED. */
const char *channel_why(const struct channel *c);
/* Returns the cause of CHANNEL_FAILED. */
enum connect_cause channel_cause(const struct channel *c);

/* Feeds bytes from the socket. In CHANNEL_CHECK they are kept, up to a few KiB, and taken up by
 * channel_admit. Take the frames (channel_next_frame) after each call: nothing else bounds them. */
void channel_receive(struct channel *c, struct bytes data);

/* How many records have come from the peer, whole and genuine. */
uint64_t channel_records(const struct channel *c);
/* The peer, as it authenticated itself: from CHANNEL_CHECK (responder) or CHANNEL_OPEN on. */
const struct hello *channel_peer(const struct channel *c);
const uint8_t *channel_peer_key(const struct channel *c);
/* Records why this end refuses the peer. A responder calls it before channel_admit(). */
void channel_set_cause(struct channel *c, enum connect_cause cause);
/* Responder's verdict on channel_peer(): NULL admits; a sentence refuses, is sent, and the state is
 * CHANNEL_FAILED after it. */
void channel_admit(struct channel *c, const char *refusal);

/* Seals everything in `plain` (one or many whole frames) into records in out. Only when OPEN; does
 * nothing when FAILED. */
void channel_send(struct channel *c, struct bytes plain);
/* Bytes that must go to the socket, in order; the owner takes them and calls writer_free or resets
 * out->len to 0. */
struct writer *channel_out(struct channel *c);
/* The next whole frame's body that has been received, borrowed until the next call on this channel.
 * False when there is none. An empty frame, or one over FRAME_BYTES_MAX, makes the channel fail. */
bool channel_next_frame(struct channel *c, struct bytes *body);

#endif
