package assent.jta;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.Arrays;
import java.util.List;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** An Xid. The global part identifies the owner's key prefix and the transaction, so recovery needs no node name. */
record BranchId(String global, String qualifier) implements Xid {
    /** The letters ASNT. */
    private static final int FORMAT = 0x41534e54;

    /** Returns the prepared and heuristically completed branches in a resource that have Assent's format. */
    static List<BranchId> prepared(XAResource resource) throws XAException {
        Xid[] all = resource.recover(XAResource.TMSTARTRSCAN | XAResource.TMENDRSCAN);
        return all == null ? List.of() : Arrays.stream(all).filter(xid -> xid.getFormatId() == FORMAT)
                .map(xid -> new BranchId(new String(xid.getGlobalTransactionId(), US_ASCII),
                        new String(xid.getBranchQualifier(), US_ASCII))).toList();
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
