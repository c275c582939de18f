import com.arjuna.ats.arjuna.common.recoveryPropertyManager;
import com.arjuna.ats.arjuna.recovery.RecoveryManager;
import com.arjuna.ats.internal.jta.recovery.arjunacore.XARecoveryModule;
import com.arjuna.ats.jta.common.jtaPropertyManager;
import com.arjuna.ats.jta.recovery.XAResourceRecoveryHelper;
import java.util.List;
import javax.transaction.xa.XAResource;
import org.mariadb.jdbc.MariaDbDataSource;
import org.postgresql.xa.PGXADataSource;

/** Replaces a killed JVM under its node name, and runs Narayana's recovery from the log in PostgreSQL. */
record Replacement(XAResource... resources) implements XAResourceRecoveryHelper {
    private static final int SCANS = 3;

    public static void main(String[] args) throws Exception {
        Rounds.exitOnFailure();
        Manager.narayanaJdbc(1);
        jtaPropertyManager.getJTAEnvironmentBean().setXaRecoveryNodes(List.of(Manager.NODE));
        // Only the result counts, so the pauses are shorter than by default.
        jtaPropertyManager.getJTAEnvironmentBean().setOrphanSafetyInterval(1000);
        recoveryPropertyManager.getRecoveryEnvironmentBean().setRecoveryBackoffPeriod(1);
        RecoveryManager recovery = RecoveryManager.manager(RecoveryManager.DIRECT_MANAGEMENT);
        PGXADataSource ledger = new PGXADataSource();
        ledger.setUrl(System.getenv("LEDGER"));
        XARecoveryModule.getRegisteredXARecoveryModule().addXAResourceRecoveryHelper(
                new Replacement(ledger.getXAConnection().getXAResource(),
                        new MariaDbDataSource(System.getenv("SHOP")).getXAConnection().getXAResource()));
        for (int i = 0; i < SCANS; i++) {
            recovery.scan();
        }
        Runtime.getRuntime().halt(0);
    }

    @Override
    public boolean initialise(String settings) {
        return true;
    }

    @Override
    public XAResource[] getXAResources() {
        return resources;
    }
}
