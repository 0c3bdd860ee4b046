import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderCallbacks;
import io.fabric8.kubernetes.client.extended.leaderelection.LeaderElectionConfigBuilder;
import io.fabric8.kubernetes.client.extended.leaderelection.resourcelock.LeaseLock;
import java.time.Duration;
import java.util.List;

/** A driver for the elector of fabric8. With the argument `release`, it sets releaseOnCancel. */
public class Driver {
  public static void main(String[] arguments) {
    var config = new LeaderElectionConfigBuilder()
        .withName(System.getenv("ELECTOR_NAME"))
        .withLock(new LeaseLock(System.getenv("ELECTOR_NAMESPACE"), System.getenv("ELECTOR_NAME"), System.getenv("ELECTOR_ID")))
        .withLeaseDuration(readSeconds("ELECTOR_LEASE"))
        .withRenewDeadline(readSeconds("ELECTOR_RENEW"))
        .withRetryPeriod(readSeconds("ELECTOR_RETRY"))
        .withReleaseOnCancel(List.of(arguments).contains("release"))
        .withLeaderCallbacks(
            new LeaderCallbacks(() -> System.out.println("LEADING"), () -> System.out.println("STOPPED"), leader -> {}))
        .build();
    var election = new KubernetesClientBuilder().build().leaderElector().withConfig(config).build().start();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> election.cancel(true)));
    election.handle((result, error) -> null).join();
    System.exit(0);
  }

  static Duration readSeconds(String variable) {
    return Duration.ofSeconds(Long.parseLong(System.getenv(variable)));
  }
}
