package assent.client;

/** A span of Unix time in which a failover, a restore or a rescue may have discarded commits to a prefix. */
public record Loss(String cause, Bytes prefix, long fromMillis, long toMillis) {
}
