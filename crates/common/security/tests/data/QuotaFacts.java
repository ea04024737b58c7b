// Prints the throttle times of Kafka's quota managers for random quotas and requests:
//   java -cp 'interop/.work/broker/*' QuotaFacts.java > kafka-4.4.0-quotas.txt
// Lines: `case KIND SAMPLES SECONDS`, `quota USER CLIENT LIMIT` (- absent, * default), and
// `OPERATION MILLISECOND USER CLIENT AMOUNT THROTTLE_MS`, where a refused mutation ends with `refused`.
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Supplier;
import org.apache.kafka.common.errors.ThrottlingQuotaExceededException;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.network.Session;
import org.apache.kafka.server.config.ClientQuotaManagerConfig;
import org.apache.kafka.server.quota.*;

public class QuotaFacts {
    static final long BEGIN = 1_700_000_000_000L;
    static final Random RANDOM = new Random(30);
    static long now;

    static final Time CLOCK = new Time() {
        public long milliseconds() { return BEGIN + now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object on, Supplier<Boolean> condition, long deadline) { throw new IllegalStateException(); }
    };

    static String oneOf(String... words) {
        return words[RANDOM.nextInt(words.length)];
    }

    static void set(ClientQuotaManager manager, String user, String client) {
        int limit = 20 + RANDOM.nextInt(200);
        manager.updateQuota(
            Optional.ofNullable(user.equals("-") ? null
                : user.equals("*") ? ClientQuotaManager.DEFAULT_USER_ENTITY : new ClientQuotaManager.UserEntity(user)),
            Optional.ofNullable(client.equals("-") ? null
                : client.equals("*") ? ClientQuotaManager.DEFAULT_USER_CLIENT_ID : new ClientQuotaManager.ClientIdEntity(client)),
            Optional.of(new Quota(limit, true)));
        System.out.println("quota " + user + " " + client + " " + limit);
    }

    static String mutate(ControllerMutationQuota quota, int amount) {
        try {
            quota.record(amount);
            return "" + quota.throttleTime();
        } catch (ThrottlingQuotaExceededException refused) {
            return quota.throttleTime() + " refused";
        }
    }

    static void request(ClientQuotaManager manager, String kind) {
        now += RANDOM.nextInt(RANDOM.nextInt(20) == 0 ? 14_000 : 700);
        String user = oneOf("a", "a", "b"), client = oneOf("x", "x", "y"), operation = kind, outcome;
        Session session = new Session(new KafkaPrincipal("User", user), InetAddress.getLoopbackAddress());
        int amount = RANDOM.nextInt(RANDOM.nextInt(5) == 0 ? 1_500 : 200);
        if (manager instanceof ControllerMutationQuotaManager mutations) {
            operation = oneOf("strict", "permissive");
            outcome = mutate(operation.equals("strict") ? mutations.newStrictQuotaFor(session, client)
                : mutations.newPermissiveQuotaFor(session, client), amount);
        } else {
            int throttle = manager.maybeRecordAndGetThrottleTimeMs(session, client, amount, CLOCK.milliseconds());
            if (kind.equals("fetch") && throttle > 0) {
                manager.unrecordQuotaSensor(session, client, amount, CLOCK.milliseconds());
            }
            outcome = "" + throttle;
        }
        System.out.println(operation + " " + now + " " + user + " " + client + " " + amount + " " + outcome);
    }

    static void run(String kind) {
        int samples = RANDOM.nextBoolean() ? 11 : 1 + RANDOM.nextInt(5), seconds = RANDOM.nextInt(4) == 0 ? 2 : 1;
        System.out.println("case " + kind + " " + samples + " " + seconds);
        now = 0;
        var config = new ClientQuotaManagerConfig(samples, seconds);
        var metrics = new Metrics(CLOCK);
        ClientQuotaManager manager = switch (kind) {
            case "request" -> new ClientRequestQuotaManager(config, metrics, CLOCK, "", Optional.empty());
            case "mutation" -> new ControllerMutationQuotaManager(config, metrics, CLOCK, "", Optional.empty());
            default -> new ClientQuotaManager(config, metrics, kind.equals("fetch") ? QuotaType.FETCH : QuotaType.PRODUCE, CLOCK, "");
        };
        List<String[]> entities = new ArrayList<>();
        for (int count = 1 + RANDOM.nextInt(5); entities.size() < count;) {
            String[] entity = {oneOf("a", "*", "-"), oneOf("x", "*", "-")};
            if (!(entity[0] + entity[1]).equals("--")) {
                entities.add(entity);
                set(manager, entity[0], entity[1]);
            }
        }
        for (int step = 0; step < 50; step++) {
            if (step == 30 && !kind.equals("mutation")) {
                set(manager, entities.get(0)[0], entities.get(0)[1]);
            }
            request(manager, kind);
        }
    }

    public static void main(String[] arguments) {
        for (int round = 0; round < 12; round++) {
            List.of("produce", "fetch", "request", "mutation").forEach(QuotaFacts::run);
        }
        System.exit(0);
    }
}
