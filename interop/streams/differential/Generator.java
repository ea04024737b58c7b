// The steps of a scenario, from a seed.

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeaders;

final class Generator {
    /** A record, or without a topic a move of the wall clock by `time`. */
    record Step(String topic, byte[] key, byte[] value, long time, Headers headers) {}

    private final Case of;
    private final Random random;
    private final List<Long> times = new ArrayList<>();
    private long latest;

    Generator(Case of, int seed) {
        this.of = of;
        // The first numbers of Random are similar for similar seeds.
        random = new Random((of.name.hashCode() + seed) * 0x9E3779B97F4A7C15L);
        latest = random.nextBoolean() ? 0 : 5 * boundary();
        times.add(latest);
    }

    List<Step> steps(List<String> topics) {
        boolean hasNullKeys = random.nextBoolean();
        boolean hasNullValues = random.nextInt(4) > 0;
        boolean isOrdered = random.nextInt(5) == 0;
        List<Step> steps = new ArrayList<>();
        for (int count = of.steps / 2 + random.nextInt(of.steps + 1); steps.size() < count; ) {
            if (chance(of.clockMoves)) {
                steps.add(new Step(null, null, null, Math.max(0, distance() + jitter()), null));
                continue;
            }
            String topic = topics.get(random.nextInt(topics.size()));
            String key = hasNullKeys && chance(of.nullKeys) ? null : of.keys.next(random, topic, steps.size());
            String value = hasNullValues && chance(of.nullValues) ? null : of.values.next(random, topic, steps.size());
            long time = Math.max(isOrdered ? latest : 0, time());
            times.add(time);
            latest = Math.max(latest, time);
            steps.add(new Step(topic, bytes(key), bytes(value), time, headers(steps.size())));
        }
        return steps;
    }

    private long time() {
        long recent = times.get(Math.max(0, times.size() - 1 - random.nextInt(4)));
        long unit = Math.max(1, boundary());
        return switch (random.nextInt(12)) {
            case 0, 1 -> recent;
            case 2, 3, 4 -> latest + random.nextInt(3);
            case 5 -> latest - random.nextInt((int) unit + 1);
            case 6, 7 -> recent + distance() + jitter();
            case 8 -> recent - distance() + jitter();
            case 9 -> latest - distance() + jitter();
            case 10 -> (latest / unit + random.nextInt(3) - 1) * unit + jitter();
            default -> latest / unit * unit + distance() + jitter();
        };
    }

    private Headers headers(int step) {
        Headers headers = new RecordHeaders();
        while (chance(25)) {
            headers.add(chance(70) ? "h" : "i", chance(15) ? null : bytes(Integer.toString(step)));
        }
        return headers;
    }

    private long distance() {
        return boundary() + (chance(35) ? boundary() : 0) + (chance(10) ? boundary() : 0);
    }

    private long boundary() {
        return of.boundaries[random.nextInt(of.boundaries.length)];
    }

    private int jitter() {
        return random.nextInt(3) - 1;
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    private static byte[] bytes(String text) {
        return text == null ? null : text.getBytes(StandardCharsets.UTF_8);
    }
}
