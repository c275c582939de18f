/* Formats results as text and as JSON. */
#ifndef TOOLS_COMMON_SHOW_H
#define TOOLS_COMMON_SHOW_H

#include <jansson.h>
#include <stdio.h>

#include <assent/assent.h>

#include "lib/base/bytes.h"

/* Prints a key or value so that it cannot control a terminal or reorder its line. Bytes that
 * text_shown() rejects become \xNN, and backslashes are doubled. */
void command_print_bytes(FILE *out, struct bytes b);
/* Prints a line that may quote a user's text, with the same \xNN escapes. It adds the line feed. */
__attribute__((format(printf, 2, 3))) void command_print_line(FILE *out, const char *format, ...);
/* A string; {"hex": "..."} for bytes that are not UTF-8. */
json_t *command_json_bytes(struct bytes b);
/* Prints text from json_dumps() on stdout, with \uXXXX for characters that text_shown() rejects. */
void command_json_write(const char *text);
/* Prints a value in that way, without a line feed. */
void command_json_dump(const json_t *json);
/* One line on stdout; takes the reference. */
void command_json_print(json_t *json);
#define COMMAND_TIME_TEXT 48
/* "2026-01-31T23:59:59.999Z" into out[COMMAND_TIME_TEXT]; returns out. */
const char *command_time_text(assent_ts ts, char *out);
/* A time for people, "1.23 ms", into out[COMMAND_TIME_TEXT]; returns out. */
const char *command_us_text(double us, char *out);
/* A line "KEY = VALUE" or "KEY is absent" on stdout. */
void command_print_entry(const assent_entry *entry);
/* The participants of a commit and where their time went, a line each; nothing if it is unknown. */
void command_print_parts(const assent_commit_info *info);
const char *command_level_name(assent_level level);
bool command_level_named(struct bytes name, assent_level *out);
/* What a commit gave, for -o json: status, txid, timestamp, who took how long. */
json_t *command_json_commit(assent_status status, const assent_commit_info *info);
json_t *command_json_entry(const assent_entry *entry);
/* "committed", "aborted", "unknown": what a question about an outcome gave. */
const char *command_outcome_word(assent_status status);
json_t *command_json_outcome(const char *txid, assent_status status, bool never_seen,
                             bool confirmed, assent_ts ts, const char *why);
/* Returns `why`, the library's message, if it says more than the status does. */
const char *command_outcome_text(assent_status status, const char *why);
/* Who answered a read, and as of when; token may be NULL. */
json_t *command_json_read(const assent_read_info *info, const char *token);

#define COMMAND_UNCONFIRMED "warning: not every participant has confirmed its part\n"

#endif
