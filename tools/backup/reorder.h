/* Rewrites the output of mariadb-binlog or mysqlbinlog, so that the rows of each XA transaction are
 * applied where it commits. In the log's own order, the replay can wait for the locks of a prepared
 * transaction whose commit comes later. The order of the commits is a serial order, because a
 * transaction keeps the rows that it has written locked until its commit is in the log. */
#ifndef TOOLS_BACKUP_REORDER_H
#define TOOLS_BACKUP_REORDER_H

#include <stdbool.h>
#include <stdio.h>

/* Copies `in` to `out`, and closes neither. Assent's transactions without an outcome are left out,
 * as a restore point requires, and others are prepared last. Memory holds the transactions that are
 * prepared at one time. Returns false if the input is cut off. The caller checks
 * both streams for errors. */
bool reorder_binary_log(FILE *in, FILE *out);

#endif
