/* The report of a block, and the answers from which a gateway searches for a deadlock. */
#include "lib/protocol/sql/deadlock.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct deadlock_search search = {0};
    struct waits_report report;
    struct writer again = {0};
    if (waits_report_read(bytes_of(data, size), &report)) {
        waits_report_write(&again, &report);
        if (!waits_report_read(writer_view(&again), &report))
            abort();
    }
    deadlock_add(&search, 1, bytes_of(data, size / 2), 0);
    const node_id within_one = deadlock_find(&search);
    deadlock_add(&search, 2, bytes_of(data + size / 2, size - size / 2), 0);
    if (within_one != 0 || deadlock_find(&search) > 2)
        abort();
    deadlock_free(&search);
    writer_free(&again);
    return 0;
}
