import io.kubernetes.client.extended.leaderelection.LeaderElectionConfig;
import io.kubernetes.client.extended.leaderelection.LeaderElector;
import io.kubernetes.client.extended.leaderelection.resourcelock.LeaseLock;
import io.kubernetes.client.util.Config;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;

/**
 * A driver for the elector of the official Java client.
 * As in its example, the elector is closed after `run`, which releases the Lease.
 */
public class Driver {
  public static void main(String[] arguments) throws IOException {
    var lock = new LeaseLock(
        System.getenv("ELECTOR_NAMESPACE"), System.getenv("ELECTOR_NAME"), System.getenv("ELECTOR_ID"), Config.defaultClient());
    var config =
        new LeaderElectionConfig(lock, readSeconds("ELECTOR_LEASE"), readSeconds("ELECTOR_RENEW"), readSeconds("ELECTOR_RETRY"));
    var main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      main.interrupt();
      new Semaphore(0).acquireUninterruptibly(); // The main thread ends the process.
    }));
    try (var elector = new LeaderElector(config)) {
      elector.run(() -> System.out.println("LEADING"), () -> System.out.println("STOPPED"));
    } finally {
      Runtime.getRuntime().halt(0);
    }
  }

  static Duration readSeconds(String variable) {
    return Duration.ofSeconds(Long.parseLong(System.getenv(variable)));
  }
}
