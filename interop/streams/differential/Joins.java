// Topologies with joins of streams.

import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.ValueJoiner;
import org.apache.kafka.streams.kstream.internals.AbstractStream;
import org.apache.kafka.streams.kstream.internals.graph.StreamStreamJoinNode;

final class Joins {
    private static final ValueJoiner<String, String, String> PAIR =
        (left, right) -> (left == null ? "_" : left) + "+" + (right == null ? "_" : right);

    /** Before, after and grace. */
    private static final long[][] WINDOWS = {{5, 5, 0}, {0, 10, 3}, {7, 2, 4}, {0, 0, 1}, {400, 1000, 0}};

    static void register(Family family) {
        for (String kind : List.of("inner", "left", "outer")) {
            for (long[] window : WINDOWS) {
                String name = kind + "-" + window[0] + "-" + window[1] + "-" + window[2];
                add(family, name, (builder, joins) ->
                    joins.join(kind, "j", joins.read(builder, "l"), joins.read(builder, "r"), window).to("out"))
                    .boundaries(window[0], window[1], window[2], window[0] + window[1] + window[2]);
            }
            add(family, kind + "-self", (builder, joins) -> {
                KStream<String, String> stream = joins.read(builder, "l");
                joins.join(kind, "j", stream, stream, 3, 6, 2).to("out");
            });
            add(family, kind + "-rekeyed", (builder, joins) -> {
                KStream<String, String> right = joins.read(builder, "r").selectKey((key, value) -> key);
                KStream<String, String> left = joins.read(builder, "l").selectKey((key, value) -> key);
                joins.join(kind, "j", left, right, 3, 6, 2).to("out");
            });
            add(family, kind + "-unnamed", (builder, joins) ->
                joins.join(kind, null, joins.read(builder, "l"), joins.read(builder, "r"), 3, 6, 2).to("out"));
        }
        add(family, "repartitioned-twice", (builder, joins) -> {
            KStream<String, String> right = joins.read(builder, "r").repartition(Repartitioned.as("first"));
            joins.join("left", "j", joins.read(builder, "l"), right.selectKey((key, value) -> key), 3, 6, 2).to("out");
        });
        add(family, "chain", (builder, joins) -> {
            KStream<String, String> first = joins.join("left", "j", joins.read(builder, "l"), joins.read(builder, "r"), 3, 6, 2);
            joins.join("outer", "k", joins.resetting(first), joins.read(builder, "s"), 6, 3, 2).to("out");
        });
        // Only matches are compared.
        add(family, "outer-delayed", (builder, joins) ->
            joins.join("outer", "j", builder.stream("l"), builder.stream("r"), 3, 6, 2).to("out"));
        // Null values let records expire in memory, and not in RocksDB.
        add(family, "left-on-disk", (builder, joins) ->
            joins.join("left", "j", joins.read(builder, "l"), joins.read(builder, "r"), 3, 6, 2).to("out"))
            .rocksDbEvery(1);
    }

    private static Case add(Family family, String name, BiConsumer<StreamsBuilder, Joins> topology) {
        return family.add(name, builder -> topology.accept(builder, new Joins()))
            .keys(Case.oneOf("a", "a", "a", "b", "ab", ""))
            .boundaries(3, 6, 2, 11)
            .nulls(10, 8)
            .clockMoves(0)
            .steps(16)
            .rocksDbEvery(0);
    }

    /** For each join, its `TimeTracker` in each task. */
    private final List<Map<?, ?>> trackers = new ArrayList<>();

    private KStream<String, String> read(StreamsBuilder builder, String topic) {
        return resetting(builder.stream(topic));
    }

    /**
     * Java looks for closed windows only when that of `TimeTracker.minTime` has closed, and a search leaves the time of the last
     * visited record there, not of the first. So unmatched records are up to a window late. Klamm emits them at once, as Java does
     * if the field is reset before each record.
     */
    private KStream<String, String> resetting(KStream<String, String> stream) {
        return stream.peek((key, value) -> {
            try {
                for (Map<?, ?> ofJoin : trackers) {
                    for (Object tracker : ofJoin.values()) {
                        field(tracker.getClass(), "minTime").setLong(tracker, Long.MIN_VALUE);
                    }
                }
            } catch (ReflectiveOperationException failure) {
                throw new IllegalStateException(failure);
            }
        });
    }

    private KStream<String, String> join(String kind, String name, KStream<String, String> left, KStream<String, String> right, long... window) {
        JoinWindows windows = JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMillis(window[0]), Duration.ofMillis(window[2]))
            .after(Duration.ofMillis(window[1]));
        StreamJoined<String, String, String> names =
            name == null ? StreamJoined.with(null, null, null) : StreamJoined.<String, String, String>as(name).withName(name);
        KStream<String, String> joined = switch (kind) {
            case "inner" -> left.join(right, PAIR, windows, names);
            case "left" -> left.leftJoin(right, PAIR, windows, names);
            default -> left.outerJoin(right, PAIR, windows, names);
        };
        try {
            Object node = field(AbstractStream.class, "graphNode").get(joined);
            Object side = ((StreamStreamJoinNode<?, ?, ?, ?>) node).thisProcessorParameters().processorSupplier();
            Object supplier = field(side.getClass().getSuperclass(), "sharedTimeTrackerSupplier").get(side);
            trackers.add((Map<?, ?>) field(supplier.getClass(), "tracker").get(supplier));
        } catch (ReflectiveOperationException failure) {
            throw new IllegalStateException(failure);
        }
        return joined;
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
