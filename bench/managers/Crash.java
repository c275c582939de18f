import assent.jta.AssentTransactionManager;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.SocketFactory;

/**
 * Halts one transfer at each step under the manager that the argument names, prints the number of steps, and waits to
 * be killed. A step is the moment before or after a message to a database, or the return from commit. Each transfer
 * has its own account. The class is also the JDBC drivers' socket factory, which is how it sees the messages.
 */
public final class Crash extends SocketFactory {
    private static final Semaphore HALTED = new Semaphore(0);
    private static final ThreadLocal<Integer> STEPS_LEFT = new ThreadLocal<>();

    public Crash() {
    }

    public static void main(String[] args) throws Exception {
        Rounds.exitOnFailure();
        System.setProperty("jdbc.options", "&socketFactory=Crash");
        AtomicBoolean committed = new AtomicBoolean();
        int steps = 0;
        while (!committed.get()) {
            int step = steps++;
            Manager manager = connect(args[0]);
            new Thread(() -> {
                STEPS_LEFT.set(step);
                try {
                    manager.beginTransfer(2 + step);
                    manager.transactions().commit();
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
                committed.set(true);
                halt();
            }).start();
            HALTED.acquire();
        }
        System.out.println("halted " + steps);
    }

    /** Each transfer needs its own pools, because a halted thread can block all users of a pool of Atomikos. */
    private static Manager connect(String name) throws Exception {
        Manager manager = Manager.named(name, 1);
        if (manager.transactions() instanceof AssentTransactionManager assent) {
            assent.setOverlapThreshold(Duration.ofDays(1)); // Only the transfer's own thread counts its steps.
        }
        manager.beginTransfer(1);
        manager.transactions().commit();
        return manager;
    }

    private static void halt() {
        HALTED.release();
        new Semaphore(0).acquireUninterruptibly();
    }

    private static void step() {
        Integer left = STEPS_LEFT.get();
        if (left != null && left == 0) {
            halt();
        } else if (left != null) {
            STEPS_LEFT.set(left - 1);
        }
    }

    @Override
    public Socket createSocket() {
        return new Socket() {
            @Override
            public OutputStream getOutputStream() throws IOException {
                return new FilterOutputStream(super.getOutputStream()) {
                    @Override
                    public void write(byte[] bytes, int offset, int length) throws IOException {
                        step();
                        out.write(bytes, offset, length);
                        step();
                    }
                };
            }
        };
    }

    @Override
    public Socket createSocket(String host, int port) {
        throw new UnsupportedOperationException("the drivers create unconnected sockets");
    }

    @Override
    public Socket createSocket(InetAddress host, int port) {
        return createSocket(host.getHostAddress(), port);
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress localHost, int localPort) {
        return createSocket(host, port);
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress localHost, int localPort) {
        return createSocket(host, port);
    }
}
