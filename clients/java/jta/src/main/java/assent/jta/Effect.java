package assent.jta;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** What a statement does, as far as its text shows. All but READS enter their database. */
enum Effect {
    READS, WRITES, LOCKS_SHARED, LOCKS_RANGE,
    /** It locks a gap if it finds no row. */
    LOCKS_LIST,
    /** It locks a gap unless it finds exactly one row. */
    LOCKS_ROW,
    LOCKS_FREE_ROWS;

    private static final Pattern SELECT = Pattern.compile("(?i)\\bSELECT\\b");
    private static final int TEXTS_MAX = 2000;
    private static final int LENGTH_MAX = 4000;
    /** Most applications repeat a few texts, and the patterns would take a noticeable part of a short transaction. */
    private static final Map<String, Effect> KNOWN = new ConcurrentHashMap<>();

    static Effect of(String sql) {
        if (KNOWN.size() > TEXTS_MAX) {
            KNOWN.clear();
        }
        return sql.length() > LENGTH_MAX ? match(sql) : KNOWN.computeIfAbsent(sql, Effect::match);
    }

    private static Effect match(String sql) {
        if (!Rules.READING_START.matcher(sql).lookingAt() && !SELECT.matcher(sql).find()) {
            return WRITES;
        } else if (Rules.SHARED_READ.matcher(sql).find()) {
            return LOCKS_SHARED;
        } else if (Rules.EXCLUSIVE_READ.matcher(sql).find()) {
            return Rules.SKIPPING_READ.matcher(sql).find() ? LOCKS_FREE_ROWS
                    : Rules.RANGE_READ.matcher(sql).find() ? LOCKS_RANGE
                    : Rules.LISTING_READ.matcher(sql).find() ? LOCKS_LIST : LOCKS_ROW;
        }
        return Rules.READING_START.matcher(sql).lookingAt() && !Rules.LOCKING_WORDS.matcher(sql).find() ? READS : WRITES;
    }
}
