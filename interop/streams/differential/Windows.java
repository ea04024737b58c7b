// Topologies with windows and sessions.
//
// Java loses results in two cases, which are avoided here and have tests of their own:
// - A final result is lost if its window expires before it is emitted. So Java gets a long retention.
// - With the least retention, a record replaces a session of its own time that is about to close. So such records are removed.

import java.time.Duration;
import java.util.function.Function;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.SessionWindowedKStream;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.TimeWindowedKStream;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.WindowedSerdes;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowStore;

final class Windows {
    private static final long LONG = 100_000;
    private static final Case.Text KEYS = Case.oneOf("a", "a", "a", "ab", "b", "b", "");

    static void register(Family family) {
        registerWindows(family);
        registerSessions(family);
    }

    private static void registerWindows(Family family) {
        windows(family, "tumbling-count", builder -> windowed(input(builder), 10, 10, 0).count(Materialized.as("s")), 10);
        windows(family, "tumbling-reduce", builder -> windowed(input(builder), 10, 10, 4)
            .reduce(Windows::combine, Materialized.as("s")), 10, 4);
        windows(family, "hopping-aggregate", builder -> listed(windowed(input(builder), 10, 4, 3), 25), 10, 4, 3);
        windows(family, "rekeyed-windows", builder -> listed(windowed(rekeyed(builder), 10, 5, 0), 10), 10, 5);
        windows(family, "final-tumbling", builder -> listed(finalWindows(input(builder), 10, 10, 0), LONG), 10);
        windows(family, "final-hopping", builder -> listed(finalWindows(input(builder), 10, 4, 3), LONG), 10, 4, 3);
        windows(family, "final-reduce", builder -> finalWindows(input(builder), 6, 3, 7)
            .reduce(Windows::combine, windowStore("s", LONG)), 6, 3, 7);
        family.add("regrouped-windows", builder -> windowed(input(builder), 10, 10, 4).reduce(Windows::combine, Materialized.as("s"))
            .groupBy((window, list) -> KeyValue.pair(window.key(), (long) list.length()), Grouped.with(Serdes.String(), Serdes.Long()))
            .reduce(Long::sum, (total, count) -> total - count, Materialized.as("t")).toStream().to("out")).boundaries(10, 4);
        windows(family, "joined-windows", builder -> {
            var input = input(builder);
            var lists = listed(windowed(input, 10, 10, 4), 14);
            return lists.join(windowed(input, 10, 10, 0).count(Materialized.as("t")), (list, count) -> list + "/" + count);
        }, 10, 4);
        windows(family, "chained-windows", builder -> {
            var counts = listed(finalWindows(input(builder), 5, 5, 2), LONG).toStream().selectKey((key, value) -> key.key());
            return finalWindows(counts.groupByKey(), 10, 10, 0).reduce(Windows::combine, windowStore("t", LONG));
        }, 5, 2, 10);
    }

    private static void registerSessions(Family family) {
        sessions(family, "session-count", builder -> gaps(input(builder), 5, 0).count(sessionStore(LONG)), 5);
        sessions(family, "session-reduce", builder -> gaps(input(builder), 5, 8).reduce(Windows::combine, sessionStore(LONG)), 5, 8);
        sessions(family, "session-aggregate", builder -> listed(gaps(input(builder), 4, 3), 9), 4, 3);
        sessions(family, "session-without-gap", builder -> listed(gaps(rekeyed(builder), 0, 2), 3), 2);
        sessions(family, "session-least-retention", builder -> listed(gaps(distinct(builder), 5, 3), 8), 5, 3);
        sessions(family, "sessions-in-order", builder -> gaps(builder.<String, String>stream("in").processValues(InOrder::new)
            .groupByKey(), 5, 0).count(Materialized.as("s")), 5);
        sessions(family, "joined-sessions", builder -> {
            var input = input(builder);
            var lists = listed(gaps(input, 4, 3), LONG);
            var counts = Materialized.<String, Long, SessionStore<Bytes, byte[]>>as("t").withRetention(ms(LONG));
            return lists.join(gaps(input, 4, 3).count(counts), (list, count) -> list + "/" + count);
        }, 4, 3);
        // The store in memory orders sessions with the same end by their key, and not by their start.
        sessions(family, "final-sessions", builder -> listed(finalSessions(input(builder), 4, 3), LONG), 4, 3).rocksDbEvery(1);
        // Only the store in RocksDB emits expired sessions, as long as it has their segment.
        sessions(family, "final-sessions-least-retention", builder -> listed(finalSessions(distinct(builder), 5, 3), 8), 5, 3)
            .rocksDbEvery(1);
    }

    private static <V> Case windows(Family family, String name, Function<StreamsBuilder, KTable<Windowed<String>, V>> table, long... times) {
        Produced<Windowed<String>, V> keys = Produced.keySerde(WindowedSerdes.timeWindowedSerdeFrom(String.class, 10));
        return family.add(name, builder -> table.apply(builder).toStream().to("out", keys)).boundaries(times).keys(KEYS);
    }

    private static <V> Case sessions(Family family, String name, Function<StreamsBuilder, KTable<Windowed<String>, V>> table, long... times) {
        Produced<Windowed<String>, V> keys = Produced.keySerde(WindowedSerdes.sessionWindowedSerdeFrom(String.class));
        return family.add(name, builder -> table.apply(builder).toStream().to("out", keys)).boundaries(times).keys(KEYS);
    }

    private static KGroupedStream<String, String> input(StreamsBuilder builder) {
        return builder.<String, String>stream("in").groupByKey();
    }

    private static KGroupedStream<String, String> rekeyed(StreamsBuilder builder) {
        return builder.<String, String>stream("in").groupBy((key, value) -> key == null ? null : key + "!");
    }

    /** The first record of each key and time. */
    private static KGroupedStream<String, String> distinct(StreamsBuilder builder) {
        builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("seen"), Serdes.String(), Serdes.String()));
        return builder.<String, String>stream("in").processValues(Distinct::new, "seen").groupByKey();
    }

    private static final class Distinct extends ContextualFixedKeyProcessor<String, String, String> {
        @Override
        public void process(FixedKeyRecord<String, String> record) {
            KeyValueStore<String, String> seen = context().getStateStore("seen");
            if (seen.putIfAbsent(record.key() + "@" + record.timestamp(), "") == null) {
                context().forward(record);
            }
        }
    }

    private static final class InOrder extends ContextualFixedKeyProcessor<String, String, String> {
        @Override
        public void process(FixedKeyRecord<String, String> record) {
            if (context().currentStreamTimeMs() == record.timestamp()) {
                context().forward(record);
            }
        }
    }

    private static TimeWindowedKStream<String, String> windowed(KGroupedStream<String, String> input, long size, long advance, long grace) {
        return input.windowedBy(TimeWindows.ofSizeAndGrace(ms(size), ms(grace)).advanceBy(ms(advance)));
    }

    private static TimeWindowedKStream<String, String> finalWindows(KGroupedStream<String, String> input, long size, long advance, long grace) {
        return windowed(input, size, advance, grace).emitStrategy(EmitStrategy.onWindowClose());
    }

    private static SessionWindowedKStream<String, String> gaps(KGroupedStream<String, String> input, long gap, long grace) {
        return input.windowedBy(SessionWindows.ofInactivityGapAndGrace(ms(gap), ms(grace)));
    }

    private static SessionWindowedKStream<String, String> finalSessions(KGroupedStream<String, String> input, long gap, long grace) {
        return gaps(input, gap, grace).emitStrategy(EmitStrategy.onWindowClose());
    }

    private static KTable<Windowed<String>, String> listed(TimeWindowedKStream<String, String> input, long retention) {
        return input.aggregate(() -> "i", (key, value, list) -> list + "+" + value, windowStore("s", retention));
    }

    private static KTable<Windowed<String>, String> listed(SessionWindowedKStream<String, String> input, long retention) {
        return input.aggregate(() -> "i", (key, value, list) -> list + "+" + value, (key, one, other) -> one + other, sessionStore(retention));
    }

    /** Null deletes the window. */
    private static String combine(String total, String value) {
        return value == null ? null : total + "+" + value;
    }

    private static Materialized<String, String, WindowStore<Bytes, byte[]>> windowStore(String name, long retention) {
        return Materialized.<String, String, WindowStore<Bytes, byte[]>>as(name).withRetention(ms(retention));
    }

    private static <V> Materialized<String, V, SessionStore<Bytes, byte[]>> sessionStore(long retention) {
        return Materialized.<String, V, SessionStore<Bytes, byte[]>>as("s").withRetention(ms(retention));
    }

    private static Duration ms(long millis) {
        return Duration.ofMillis(millis);
    }
}
