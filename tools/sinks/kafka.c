/* assent-kafka: what `assent feed` prints, into Kafka topics. A program of its own, so that nobody
 * else needs librdkafka.
 *
 * Everything since the last position that was flushed is sent again when a message was not taken:
 * by a new producer, as an idempotent one is of no use after a fatal error. So the position that is
 * kept is always behind what Kafka has acknowledged, and the order of a key is that of its commits
 * but for repetitions. */
#include <getopt.h>
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/text.h"
#include "lib/wire/hash.h"
#include "tools/common/show.h"
#include "tools/feed/bookmark.h"
#include "tools/feed/follow.h"
#include "tools/sinks/kafka_attributes.h"
#include "tools/sinks/kafka_errors.h"
#include "tools/sinks/kafka_settings.h"
#include "tools/sinks/kafka_topics.h"
#include "tools/sinks/lag.h"

#define FLUSH_US   500000u  /* how long messages may wait for their position */
#define FLUSH_MS   60000    /* then it is tried by a new producer */
#define HOLD_MS    1000     /* meanwhile it says as often that it lives */
#define SLOW_US    3000000u /* without a flush: it says how far behind it is */
#define ASK_MS     3000     /* for the partitions of a topic */
#define AGAIN_NS   500000000
#define PAUSES_MAX 32u /* The pause before a new producer doubles up to this many AGAIN_NS. */
#define HEADER_MAX 64
#define BATCH_SIZE 1000000 /* librdkafka's own default */
/* More than the largest value with its old value and headers, so that only the broker limits it. */
#define MESSAGE_BYTES_MAX "8388608"

/* The commit that a message belongs to. */
struct origin {
    assent_ts ts;
    bool resync; /* The message is not from the feed, and `ts` is a snapshot. */
};

/* A permanent error, which ends the sink. */
struct refusal {
    rd_kafka_resp_err_t error;
    char what[TOPIC_NAME_TEXT + KEY_TEXT_MAX + 16]; /* The topic and the key. */
    struct origin origin;
};

struct sink {
    struct command_call call;
    const char *brokers, *keep;
    struct writer source;
    char selection[16]; /* Part of each id: a hash of the prefixes, or empty if there are none. */
    struct topics topics;
    struct lag lag;
    struct settings settings;
    assent_ts since, until;
    struct bookmark *bookmark;
    char **prefix;
    int prefixes;
    bool old;                   /* they are sent */
    const assent_entry *before; /* what the next change replaces */
    rd_kafka_t *rk;
    uint64_t flushed_us;
    int batch_size; /* of messages that go together; 1: each goes alone */
    bool too_large; /* The broker rejected a batch of several messages. */
    struct refusal refusal;
    assent_ts unsent; /* The earliest commit with a message that this producer did not deliver. */
    unsigned pauses;  /* Before the next producer. */
    uint64_t waiting_us;        /* Since when it has waited for Kafka, or 0. */
    uint64_t asked_us;          /* When it last looked for the reason of a stall. */
    assent_ts gap_from, gap_to; /* The last gap in this run, or 0. */
    bool again;                 /* something was not taken: by a new producer */
    bool lost;                  /* another one has the position */
};

static const struct command command_kafka = {.name = "kafka"};

/* ---- the producer ---- */

static struct bytes header_of(const rd_kafka_headers_t *h, const char *name)
{
    const void *value;
    size_t len;
    if (h == NULL || rd_kafka_header_get_last(h, name, &value, &len) != RD_KAFKA_RESP_ERR_NO_ERROR)
        return bytes_of_text("0");
    return bytes_of(value, len); /* librdkafka ends it with a zero byte. */
}

static void refuse(struct sink *s, rd_kafka_resp_err_t error, const char *topic, struct bytes key,
                   struct origin origin)
{
    char shown[KEY_TEXT_MAX];
    if (s->refusal.error != RD_KAFKA_RESP_ERR_NO_ERROR && s->refusal.origin.ts <= origin.ts)
        return;
    s->refusal = (struct refusal){.error = error, .origin = origin};
    snprintf(s->refusal.what, sizeof s->refusal.what, "topic %s: key %s", topic,
             key_text(key, shown));
}

/* Notes a message that Kafka did not take. `batched` says that others may be the cause. */
static void not_taken(struct sink *s, rd_kafka_resp_err_t error, const char *topic,
                      struct bytes key, const rd_kafka_headers_t *h, bool batched)
{
    const struct origin origin = {
        .ts = strtoull((const char *)header_of(h, "ce_assentts").data, NULL, 10),
        .resync = bytes_equal(header_of(h, "ce_assentof"), bytes_of_text("0"))};
    s->unsent = s->unsent == 0 || origin.ts < s->unsent ? origin.ts : s->unsent;
    if (batched && kafka_error_is_of_batch(error)) {
        if (!s->too_large)
            command_fail(0, "kafka: topic %s: %s; retrying with smaller batches", topic,
                         rd_kafka_err2str(error));
        s->too_large = true;
    } else if (kafka_error_is_permanent(error)) {
        refuse(s, error, topic, key, origin);
    } else if (!s->again && !s->lost) {
        command_fail(0, "kafka: topic %s: %s; resending with a new producer", topic,
                     rd_kafka_err2str(error));
    }
    s->again = true;
}

static void delivered(rd_kafka_t *rk, const rd_kafka_message_t *m, void *arg)
{
    struct sink *s = arg;
    rd_kafka_headers_t *h = NULL;
    (void)rk;
    if (m->err == RD_KAFKA_RESP_ERR_NO_ERROR)
        return;
    rd_kafka_message_headers(m, &h);
    not_taken(s, m->err, rd_kafka_topic_name(m->rkt), bytes_of(m->key, m->key_len), h,
              s->batch_size > 1 && m->len < (size_t)s->batch_size);
}

static void failed(rd_kafka_t *rk, int error, const char *reason, void *arg)
{
    struct sink *s = arg;
    char why[256];
    if (error == RD_KAFKA_RESP_ERR__FATAL) {
        rd_kafka_resp_err_t cause = rd_kafka_fatal_error(rk, why, sizeof why);
        bool permanent = kafka_error_is_permanent(cause);
        command_fail(0, "kafka: %s: %s",
                     permanent ? "the producer failed" : "resending with a new producer", why);
        if (permanent && s->refusal.error == RD_KAFKA_RESP_ERR_NO_ERROR)
            s->refusal = (struct refusal){cause, "cannot produce", {.resync = true}};
        s->again = true;
    } else if (error != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) { /* comes with each try */
        command_fail(0, "kafka: %s", reason);
    }
}

/* Reports the permanent error, and how to continue. Call it after closing the producer. */
static int say_refused(const struct sink *s)
{
    const struct refusal *r = &s->refusal;
    char shown[KEY_TEXT_MAX], resume[64] = "", skip[256] = "";
    bool first = !r->origin.resync && s->unsent == r->origin.ts; /* All before it was delivered. */
    if (s->keep == NULL)
        snprintf(resume, sizeof resume, " with --since %" PRIu64,
                 first ? r->origin.ts - 1 : s->since);
    if (first && s->keep == NULL)
        snprintf(skip, sizeof skip, "; to skip that commit instead, use --since %" PRIu64,
                 r->origin.ts);
    else if (first)
        snprintf(skip, sizeof skip,
                 "; to skip that commit instead, first run: assent put %s %" PRIu64,
                 key_text(bytes_of_text(s->keep), shown), r->origin.ts);
    return command_fail(EX_DATAERR, "kafka: %s: %s; %s, then restart the sink%s%s", r->what,
                        rd_kafka_err2str(r->error), kafka_error_remedy(r->error), resume, skip);
}

/* False, after saying why: librdkafka does not know the setting. */
static bool set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char why[256];
    if (rd_kafka_conf_set(conf, name, value, why, sizeof why) == RD_KAFKA_CONF_OK)
        return true;
    command_fail(EX_CONFIG, "kafka: %s", why);
    return false;
}

/* A topic may take less than what librdkafka sends together. Smaller batches are tried until one
 * that is refused was a message alone: only that is too large itself. */
static bool set_batch_size(struct sink *s, rd_kafka_conf_t *conf)
{
    char size[16];
    if (s->too_large)
        s->batch_size = s->batch_size > BATCH_SIZE / 100 ? s->batch_size / 10 : 1;
    s->too_large = false;
    snprintf(size, sizeof size, "%d", s->batch_size);
    return s->batch_size == BATCH_SIZE || set(conf, "batch.size", size);
}

static int producer_open(struct sink *s)
{
    char why[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    bool good = set(conf, "bootstrap.servers", s->brokers) && set(conf, "client.id", "assent") &&
                set(conf, "enable.idempotence", "true") && set(conf, "linger.ms", "2") &&
                set(conf, "partitioner", "murmur2_random") &&
                set(conf, "message.max.bytes", MESSAGE_BYTES_MAX) &&
                set(conf, "queue.buffering.max.kbytes", "65536");
    for (size_t i = 0; i < s->settings.n && good; i++)
        good = set(conf, s->settings.setting[i].name, s->settings.setting[i].value);
    good = good && set_batch_size(s, conf);
    kafka_errors_listen(conf);
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    rd_kafka_conf_set_error_cb(conf, failed);
    rd_kafka_conf_set_opaque(conf, s);
    s->again = false;
    s->unsent = 0;
    s->flushed_us = lag_now_us();
    s->rk = good ? rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why) : NULL;
    if (s->rk != NULL)
        return 0;
    rd_kafka_conf_destroy(conf);
    return good ? command_fail(EX_CONFIG, "kafka: %s", why) : EX_CONFIG;
}

/* What is on its way is given up: it is sent again. */
static void producer_close(struct sink *s)
{
    if (s->rk == NULL)
        return;
    if (s->refusal.error != RD_KAFKA_RESP_ERR_NO_ERROR) /* Earlier commits may still arrive. */
        rd_kafka_flush(s->rk, ASK_MS);
    s->again = true; /* The purged messages need no report. */
    rd_kafka_purge(s->rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    rd_kafka_flush(s->rk, 1000);
    rd_kafka_destroy(s->rk);
    s->rk = NULL;
}

/* Whether it still has the right to publish. */
static bool holds(struct sink *s)
{
    s->lost = s->lost || (s->bookmark != NULL && !bookmark_holds(s->bookmark));
    return !s->lost;
}

/* Kafka has not taken something yet: whether to wait on. */
static bool waits(struct sink *s)
{
    char why[sizeof s->lag.said];
    uint64_t now_us = lag_now_us();
    if (!s->again && s->waiting_us != 0 && now_us - s->waiting_us >= SLOW_US &&
        now_us - s->asked_us >= SLOW_US && rd_kafka_outq_len(s->rk) > 0) {
        s->asked_us = now_us;
        kafka_stall_reason(s->rk, why, sizeof why);
        lag_behind(&s->lag, s->since, why);
    }
    s->waiting_us = s->waiting_us == 0 ? now_us : s->waiting_us;
    return !s->again && holds(s);
}

/* Waits until all that was sent has been taken. */
static bool flushed(struct sink *s)
{
    for (int ms = 0; ms < FLUSH_MS && waits(s); ms += HOLD_MS)
        if (rd_kafka_flush(s->rk, HOLD_MS) == RD_KAFKA_RESP_ERR_NO_ERROR) {
            s->waiting_us = 0;
            return !s->again;
        }
    if (!s->again && !s->lost)
        command_fail(0,
                     "kafka: messages are unacknowledged after %d s; resending with a new producer",
                     FLUSH_MS / 1000);
    return false;
}

/* ---- messages ---- */

/* Returns the headers of a CloudEvent in binary mode. */
static rd_kafka_headers_t *headers(const struct sink *s, const char *id, struct bytes type,
                                   assent_ts ts, uint32_t of)
{
    char when[COMMAND_TIME_TEXT], number[HEADER_MAX];
    struct writer valid = {0};
    rd_kafka_headers_t *h = rd_kafka_headers_new(8);
    attribute_type(type, &valid);
    rd_kafka_header_add(h, "ce_specversion", -1, "1.0", -1);
    rd_kafka_header_add(h, "ce_id", -1, id, -1);
    rd_kafka_header_add(h, "ce_source", -1, s->source.data, (ssize_t)s->source.len);
    rd_kafka_header_add(h, "ce_type", -1, valid.data, (ssize_t)valid.len);
    rd_kafka_header_add(h, "ce_time", -1, command_time_text(ts, when), -1);
    snprintf(number, sizeof number, "%" PRIu64, ts);
    rd_kafka_header_add(h, "ce_assentts", -1, number, -1);
    snprintf(number, sizeof number, "%u", of);
    rd_kafka_header_add(h, "ce_assentof", -1, number, -1);
    writer_free(&valid);
    return h;
}

/* For librdkafka, a null pointer means that there is no key or value at all. */
static void *present(const void *data)
{
    return (void *)(uintptr_t)(data == NULL ? "" : data);
}

/* Queues a message, and takes over the headers. A null `value` makes it a tombstone. */
static bool produce(struct sink *s, const char *topic, int32_t partition, struct bytes key,
                    const struct bytes *value, rd_kafka_headers_t *h)
{
    void *payload = value == NULL ? NULL : present(value->data);
    size_t len = value == NULL ? 0 : value->len;
    rd_kafka_resp_err_t error;
    while ((error = rd_kafka_producev(
                s->rk, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(partition),
                RD_KAFKA_V_KEY(present(key.data), key.len), RD_KAFKA_V_VALUE(payload, len),
                RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_HEADERS(h), RD_KAFKA_V_END)) ==
               RD_KAFKA_RESP_ERR__QUEUE_FULL &&
           rd_kafka_outq_len(s->rk) > 0 && waits(s))
        rd_kafka_poll(s->rk, 100);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR)
        return true;
    if (error == RD_KAFKA_RESP_ERR__FATAL) /* failed() reports the cause. */
        rd_kafka_poll(s->rk, 0);
    not_taken(s, error, topic, key, h, false);
    rd_kafka_headers_destroy(h);
    return false;
}

static void old(void *arg, const assent_entry *e)
{
    struct sink *s = arg;
    s->before = e;
}

static void keep_notice(struct sink *s, const char *topic, struct bytes key);

static void change(void *arg, const assent_entry *e, uint32_t n, uint32_t of)
{
    struct sink *s = arg;
    char event_topic[TOPIC_NAME_TEXT], id[2 * HEADER_MAX], origin[HEADER_MAX];
    assent_event_info event;
    bool is_event = assent_event_read(e, &event);
    struct bytes key = bytes_of(e->key, e->key_len);
    const char *topic = is_event ? event_topic : topics_find(&s->topics, key);
    if (s->again || s->lost || topic == NULL ||
        (s->keep != NULL && bytes_equal(key, bytes_of_text(s->keep))) ||
        (s->until != 0 && e->version.ts > s->until))
        return;
    if (!holds(s))
        return;
    struct bytes type = bytes_of_text(e->found ? "assent.put" : "assent.delete");
    struct bytes value = bytes_of(e->value, e->value_len);
    if (is_event) {
        type = bytes_of(event.type, event.type_len);
        key = bytes_of(event.key, event.key_len);
        value = bytes_of(event.payload, event.payload_len);
        topic_name(bytes_of(event.topic, event.topic_len), event_topic);
    }
    if (of == 0) /* A resync belongs to no transaction, so its ids begin with the snapshot. */
        snprintf(origin, sizeof origin, "%" PRIu64, e->version.ts);
    else
        assent_txid_text(&e->version.txid, origin);
    snprintf(id, sizeof id, "%s%s-%u", origin, s->selection, n);
    rd_kafka_headers_t *h = headers(s, id, type, e->version.ts, of);
    if (s->old && !is_event && of > 0 && s->before->found)
        rd_kafka_header_add(h, "assent_old", -1, present(s->before->value),
                            (ssize_t)s->before->value_len);
    keep_notice(s, topic, key);
    if (produce(s, topic, RD_KAFKA_PARTITION_UA, key, e->found ? &value : NULL, h) && is_event &&
        s->bookmark != NULL)
        bookmark_removes(s->bookmark, bytes_of(e->key, e->key_len));
}

/* ---- gaps ---- */

/* 0: no broker answers, or none has the topic. */
static int partitions(struct sink *s, const char *topic)
{
    const struct rd_kafka_metadata *known;
    rd_kafka_topic_t *handle = rd_kafka_topic_new(s->rk, topic, NULL);
    int n = 0;
    if (rd_kafka_metadata(s->rk, 0, handle, &known, ASK_MS) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        n = known->topics[0].partition_cnt;
        rd_kafka_metadata_destroy(known);
    }
    rd_kafka_topic_destroy(handle);
    return n;
}

/* A notice says that keys with this prefix are gone unless the resync sends them again. */
struct notice {
    const char *topic;
    struct bytes prefix;
    bool spare; /* It is the copy of keep_notice(). */
};

/* A notice has a value, because compaction would otherwise delete it as a tombstone. */
static void notify_partition(struct sink *s, struct notice *c, int partition)
{
    static const char suffix[] = "\0assent.gap";
    const struct bytes type = bytes_of_text("assent.gap");
    char id[2 * HEADER_MAX];
    struct writer key = {0};
    writer_raw(&key, c->prefix.data, c->prefix.len);
    writer_raw(&key, suffix, c->spare ? sizeof suffix - 1 : 0);
    json_t *json = json_pack("{s:o, s:I, s:I}", "prefix", command_json_bytes(c->prefix), "from",
                             (json_int_t)s->gap_from, "to", (json_int_t)s->gap_to);
    char *text = json_dumps(json, JSON_COMPACT);
    const struct bytes value = bytes_of_text(text);
    const struct bytes parts[] = {bytes_of_text(c->topic), writer_view(&key)};
    char hex[9];
    bytes_hex(bytes_of(hash_of(parts, 2).b, 4), hex);
    snprintf(id, sizeof id, "%" PRIu64 "%s-notice-%s-%d", s->gap_to, s->selection, hex, partition);
    rd_kafka_headers_t *h = headers(s, id, type, s->gap_to, 0);
    rd_kafka_header_add(h, "content-type", -1, "application/json", -1);
    produce(s, c->topic, partition, writer_view(&key), &value, h);
    free(text);
    json_decref(json);
    writer_free(&key);
}

/* Each partition gets the notice, as a consumer may read only some. The first one waits for a
 * broker, and finds out whether there is the topic, as any message does. */
static void notify(struct sink *s, struct notice *c)
{
    if (s->again || !holds(s))
        return;
    notify_partition(s, c, 0);
    bool sent = flushed(s);
    int n = sent ? partitions(s, c->topic) : 0;
    if (sent && n == 0)
        command_fail(0,
                     "kafka: topic %s: cannot list its partitions; resending with a new producer",
                     c->topic);
    s->again = s->again || n == 0;
    for (int i = 1; i < n && !s->again; i++)
        notify_partition(s, c, i);
}

/* The gap has one notice for each pair of a topic and a followed prefix that share keys. Returns
 * false after the last pair. c->topic is NULL for a pair without shared keys. */
static bool notice_of(const struct sink *s, size_t pair, struct notice *c)
{
    size_t prefixes = s->prefixes == 0 ? 1 : (size_t)s->prefixes;
    if (pair >= s->topics.n * prefixes)
        return false;
    const struct topic *topic = &s->topics.topic[pair / prefixes];
    const struct bytes followed = bytes_of_text(s->prefixes == 0 ? "" : s->prefix[pair % prefixes]);
    bool shared =
        bytes_has_prefix(topic->prefix, followed) || bytes_has_prefix(followed, topic->prefix);
    c->topic = shared ? topic->name : NULL;
    c->prefix = topic->prefix.len > followed.len ? topic->prefix : followed;
    return true;
}

/* Compaction replaces a notice with a later message whose key equals the notice's prefix. Before
 * such a message, this repeats the notice under another key. */
static void keep_notice(struct sink *s, const char *topic, struct bytes key)
{
    struct notice c = {.spare = true};
    for (size_t pair = 0; s->gap_to != 0 && notice_of(s, pair, &c); pair++)
        if (c.topic != NULL && bytes_equal(c.prefix, key) && strcmp(c.topic, topic) == 0)
            notify(s, &c);
}

static bool gap(void *arg, assent_ts from, assent_ts to)
{
    struct sink *s = arg;
    struct notice c = {0};
    s->gap_from = from;
    s->gap_to = to;
    for (size_t pair = 0; notice_of(s, pair, &c); pair++)
        if (c.topic != NULL)
            notify(s, &c);
    return true;
}

/* Only a flushed position counts. */
static bool reached(void *arg, assent_ts position)
{
    struct sink *s = arg;
    bool last = s->until != 0 && position >= s->until;
    rd_kafka_poll(s->rk, 0);
    if (s->again || s->lost)
        return false;
    if (!last && lag_now_us() - s->flushed_us < FLUSH_US)
        return true;
    if (!flushed(s)) {
        s->again = true;
        return false;
    }
    s->pauses = position > s->since ? 1 : s->pauses;
    s->since = last ? s->until : position;
    s->flushed_us = lag_now_us();
    if (!last)
        lag_reached(&s->lag, s->since);
    s->lost = s->bookmark != NULL && !bookmark_reached(s->bookmark, s->since);
    return !s->lost && !last;
}

/* ---- the program ---- */

static const char usage[] =
    "Usage: assent-kafka --brokers HOST:PORT[,...] [OPTION...] [PREFIX...]\n"
    "Send committed changes and events under these prefixes to Kafka.\n"
    "\n"
    "  --brokers=LIST     The bootstrap brokers\n"
    "  --topic=NAME       The topic for changes of keys; without it, only events are sent\n"
    "  --topic=PREFIX=NAME  The topic for keys with this prefix; the longest prefix wins\n"
    "  --keep=KEY         Store the position under this key, and resume from it\n"
    "  --since=TIMESTAMP  Start after this timestamp (default: now), unless --keep has a position\n"
    "  --until=TIMESTAMP  Exit after sending all commits up to this timestamp\n"
    "  --old              Send a key's previous value in the header assent_old\n"
    "  --source=URI       The ce_source header of the messages (default: assent)\n"
    "  --set=NAME=VALUE   Pass a setting to librdkafka; may be repeated\n"
    "  --set-file=FILE    Read such settings from a file, one per line\n"
    "  --version          Print the version\n"
    "  --cluster=FILE, --client=NAME, --key-file=FILE, --dc=NAME: as for assent\n"
    "\n"
    "Other users can read the command line. Pass secrets with --set-file, or in variables such as\n"
    "ASSENT_KAFKA_SET_SASL_PASSWORD, which sets sasl.password. Options override variables.\n";

enum {
    BROKERS = 256,
    TOPIC,
    KEEP,
    SINCE,
    UNTIL,
    OLD,
    SOURCE,
    SET,
    SET_FILE,
    CLUSTER,
    CLIENT,
    KEY_FILE,
    DC,
    VERSION,
    HELP
};

static const struct option options[] = {
    {"brokers", required_argument, NULL, BROKERS},
    {"topic", required_argument, NULL, TOPIC},
    {"keep", required_argument, NULL, KEEP},
    {"since", required_argument, NULL, SINCE},
    {"until", required_argument, NULL, UNTIL},
    {"old", no_argument, NULL, OLD},
    {"source", required_argument, NULL, SOURCE},
    {"set", required_argument, NULL, SET},
    {"set-file", required_argument, NULL, SET_FILE},
    {"cluster", required_argument, NULL, CLUSTER},
    {"client", required_argument, NULL, CLIENT},
    {"key-file", required_argument, NULL, KEY_FILE},
    {"dc", required_argument, NULL, DC},
    {"version", no_argument, NULL, VERSION},
    {"help", no_argument, NULL, HELP},
    {0},
};

static int timestamp(const char *name, assent_ts *out)
{
    int64_t ts;
    int rc = command_number(name, optarg, 1, INT64_MAX, &ts);
    *out = rc == 0 ? (assent_ts)ts : 0;
    return rc;
}

static int take_option(struct sink *s, int option)
{
    const char *wrong;
    switch (option) {
    case BROKERS:
        s->brokers = optarg;
        return 0;
    case TOPIC:
        wrong = topics_add(&s->topics, optarg);
        return wrong == NULL ? 0 : command_fail(EX_USAGE, "kafka: --topic %s: %s", optarg, wrong);
    case KEEP:
        s->keep = optarg;
        return 0;
    case SINCE:
        return timestamp("--since", &s->since);
    case UNTIL:
        return timestamp("--until", &s->until);
    case OLD:
        s->old = true;
        return 0;
    case SOURCE:
        s->source.len = 0;
        attribute_source(bytes_of_text(optarg), &s->source);
        return s->source.len > 0 ? 0 : command_fail(EX_USAGE, "kafka: --source must not be empty");
    case SET:
        return settings_add_argument(&s->settings, optarg);
    case SET_FILE:
        return settings_add_file(&s->settings, optarg);
    case CLUSTER:
        s->call.cluster_file = optarg;
        return 0;
    case CLIENT:
        s->call.client = optarg;
        return 0;
    case KEY_FILE:
        s->call.key_file = optarg;
        return 0;
    case DC:
        s->call.datacenter = optarg;
        return 0;
    case VERSION:
        printf("assent-kafka %s\n", assent_library_version());
        exit(EXIT_SUCCESS);
    case HELP:
        fputs(usage, stdout);
        exit(EXIT_SUCCESS);
    default:
        return EX_USAGE;
    }
}

/* "From now on" is one moment, however often it begins again. */
static int begin_now(struct sink *s)
{
    assent *db;
    int rc = command_open(&s->call, &db);
    if (rc != 0)
        return rc;
    s->since = assent_now(db);
    assent_close(db);
    return 0;
}

/* Each new producer repeats messages, so the pause grows while there is no progress. Returns
 * whether the sink still has its position. */
static bool pause_and_hold(struct sink *s)
{
    for (unsigned i = 0; i < s->pauses && holds(s); i++)
        nanosleep(&(struct timespec){0, AGAIN_NS}, NULL);
    if (!s->too_large && s->pauses < PAUSES_MAX)
        s->pauses *= 2;
    return !s->lost;
}

/* Changes are numbered among the selected keys, so sinks with different prefixes give the same
 * number to different changes. CloudEvents requires that their ids differ. */
static void name_selection(struct sink *s)
{
    uint32_t sum = 0; /* The order of the prefixes does not matter. */
    for (int i = 0; i < s->prefixes; i++) {
        const struct bytes prefix = bytes_of_text(s->prefix[i]);
        const struct hash hash = hash_of(&prefix, 1);
        struct reader first = reader_of(bytes_of(hash.b, HASH_BYTES));
        sum += reader_u32(&first);
    }
    if (s->prefixes > 0)
        snprintf(s->selection, sizeof s->selection, "-%08" PRIx32, sum);
}

/* From the last flushed position, until there is no reason to begin again. */
static int run(struct sink *s)
{
    int rc = s->keep == NULL ? 0 : bookmark_open(&s->call, s->keep, &s->since, &s->bookmark);
    if (rc == 0 && s->since == 0)
        rc = begin_now(s);
    snprintf(s->lag.who, sizeof s->lag.who, "kafka: %s", s->brokers);
    bool again = rc == 0;
    while (again) {
        const struct follow_config config = {.call = &s->call,
                                             .prefix = s->prefix,
                                             .prefixes = s->prefixes,
                                             .since = s->since,
                                             .anew = bookmark_is_foreign(s->bookmark),
                                             .events = s->bookmark != NULL &&
                                                       bookmark_is_new(s->bookmark),
                                             .pulse_ms = 250,
                                             .arg = s,
                                             .old = s->old ? old : NULL,
                                             .change = change,
                                             .reached = reached,
                                             .gap = s->keep != NULL && s->until == 0 ? gap : NULL};
        rc = producer_open(s);
        if (rc == 0)
            rc = follow(&config);
        again = rc == 0 && s->again;
        producer_close(s);
        if (s->bookmark != NULL)
            bookmark_goes_back(s->bookmark);
        again = again && s->refusal.error == RD_KAFKA_RESP_ERR_NO_ERROR && pause_and_hold(s);
    }
    if (s->lost)
        rc = bookmark_say_lost(s->bookmark);
    bookmark_close(s->bookmark);
    return s->refusal.error != RD_KAFKA_RESP_ERR_NO_ERROR ? say_refused(s) : rc;
}

int main(int argc, char **argv)
{
    struct sink s = {.call = {.command = &command_kafka}, .batch_size = BATCH_SIZE, .pauses = 1};
    int option, rc = 0;
    signal(SIGPIPE, SIG_IGN);
    attribute_source(bytes_of_text("assent"), &s.source);
    settings_add_environment(&s.settings);
    while (rc == 0 && (option = getopt_long(argc, argv, "", options, NULL)) != -1)
        rc = take_option(&s, option);
    if (rc == 0 && s.brokers == NULL)
        rc = command_fail(EX_USAGE, "kafka: --brokers is missing; see assent-kafka --help");
    s.prefix = argv + optind;
    s.prefixes = argc - optind;
    name_selection(&s);
    if (rc == 0)
        rc = run(&s);
    settings_free(&s.settings);
    writer_free(&s.source);
    free(s.topics.topic);
    return rc;
}
