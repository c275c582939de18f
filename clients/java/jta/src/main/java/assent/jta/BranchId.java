package assent.jta;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/**
 * An Xid. The global part identifies the owner's key prefix and the transaction, so recovery needs no node name. The
 * qualifier is a number and "@CLUSTER". Stored branches of 0.6.0 and earlier have only the number.
 */
record BranchId(String global, String qualifier) implements Xid {
    /** The letters ASNT. */
    private static final int FORMAT = 0x41534e54;
    private static final int UUID_DIGITS = 32;

    /** Returns a UUID of version 7, which begins with the time. */
    static UUID newTransaction() {
        UUID random = UUID.randomUUID();
        return new UUID(System.currentTimeMillis() << 16 | 0x7000 | random.getMostSignificantBits() & 0xfff,
                random.getLeastSignificantBits());
    }

    /** Returns when the transaction began, or 0 for a stored branch whose id has no time. */
    long beganMillis() {
        String transaction = global.substring(UUID_DIGITS);
        return transaction.charAt(12) == '7' ? Long.parseLong(transaction, 0, 12, 16) : 0;
    }

    /** Returns the id of the transaction unless the application chose one. It has the form of a generated id. */
    String transactionId(String prefix) {
        return prefix + global.substring(UUID_DIGITS) + "0000";
    }

    boolean isOfOtherCluster(String own) {
        return qualifier.contains("@") && !qualifier.endsWith("@" + own);
    }

    /** Returns how a decision lists this branch. */
    String label(String resource) {
        return resource + ":" + qualifier;
    }

    /** Returns the prepared and heuristically completed branches in a resource that have Assent's format. */
    static List<BranchId> prepared(XAResource resource) throws XAException {
        Set<Listed> all = new LinkedHashSet<>();
        // A resource may answer in batches, or give the whole list each time.
        int flags = XAResource.TMSTARTRSCAN;
        while (all.addAll(scan(resource, flags))) {
            flags = XAResource.TMNOFLAGS;
        }
        all.addAll(scan(resource, XAResource.TMENDRSCAN));
        return all.stream().filter(listed -> listed.format == FORMAT).map(Listed::id).toList();
    }

    private record Listed(int format, BranchId id) {
    }

    private static List<Listed> scan(XAResource resource, int flags) throws XAException {
        Xid[] batch = resource.recover(flags);
        return batch == null ? List.of() : Arrays.stream(batch).map(xid -> new Listed(xid.getFormatId(),
                new BranchId(text(xid.getGlobalTransactionId()), text(xid.getBranchQualifier())))).toList();
    }

    private static String text(byte[] part) {
        return part == null ? "" : new String(part, ISO_8859_1);
    }

    @Override
    public int getFormatId() {
        return FORMAT;
    }

    @Override
    public byte[] getGlobalTransactionId() {
        return global.getBytes(US_ASCII);
    }

    @Override
    public byte[] getBranchQualifier() {
        return qualifier.getBytes(US_ASCII);
    }
}
