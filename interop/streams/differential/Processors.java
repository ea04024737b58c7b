// Topologies with processors: stores, ranges, headers and punctuation.

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.ProcessorSupplier;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.state.DslStoreSuppliers;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.TimestampedKeyValueStore;
import org.apache.kafka.streams.state.ValueAndTimestamp;

final class Processors {
    interface Start extends Consumer<ProcessorContext<String, String>> {}

    interface Step extends BiConsumer<ProcessorContext<String, String>, Record<String, String>> {}

    static ProcessorSupplier<String, String, String, String> processor(Start start, Step step) {
        return () -> new Processor<>() {
            private ProcessorContext<String, String> context;

            @Override
            public void init(ProcessorContext<String, String> context) {
                this.context = context;
                start.accept(context);
            }

            @Override
            public void process(Record<String, String> record) {
                step.accept(context, record);
            }
        };
    }

    private static ProcessorSupplier<String, String, String, String> processor(Step step) {
        return processor(context -> {}, step);
    }

    static void register(Family family) {
        family.addWithStores("store", (builder, stores) -> in(builder, stores).process(processor(Processors::swap), "kept").to("out"));
        family.addWithStores("ranges", (builder, stores) -> in(builder, stores).process(processor(Processors::ranges), "kept").to("out"))
            .keys(Case.oneOf("", "a", "aa", "ab", "b", "c", "d", "é"));
        family.add("headers", Processors::headers);
        family.add("context", builder -> builder.<String, String>stream("in", Consumed.with(Stateless.TIME))
            .merge(Stateless.stream(builder, "other")).process(processor(Processors::describe)).to("out")).clockMoves(20);
        family.addWithStores("shared-store", (builder, stores) -> {
            in(builder, stores).process(processor(Processors::swap), "kept").to("out");
            Stateless.stream(builder, "alone").to("copy");
            Stateless.stream(builder, "other").process(processor(Processors::swap), "kept").to("out");
        });
        family.add("table-store", builder -> {
            builder.table("other", Materialized.as("latest"));
            Stateless.stream(builder, "in").process(processor(Processors::lookUp), "latest").to("out");
        }).nulls(0, 15);
        family.add("count-after", builder -> Stateless.stream(builder, "in")
            .process(processor((context, record) -> context.forward(record.withKey(Stateless.keyOf(record.value())).withTimestamp(record.timestamp() / 2))))
            .groupByKey().count(Materialized.as("counts")).toStream().to("out", Produced.valueSerde(Serdes.Long())));
        for (PunctuationType type : PunctuationType.values()) {
            String clock = type == PunctuationType.STREAM_TIME ? "stream" : "wall";
            int moves = type == PunctuationType.STREAM_TIME ? 5 : 45;
            family.addWithStores("drain-" + clock, (builder, stores) -> in(builder, stores)
                .process(processor(context -> context.schedule(Duration.ofMillis(10), type, time -> drain(context, time)), Processors::swap), "kept")
                .to("out")).clockMoves(moves);
            family.add("two-timers-" + clock, builder -> Stateless.stream(builder, "in").process(processor(context -> {
                tick(context, type, 4);
                tick(context, type, 6);
            }, ProcessorContext::forward)).to("out")).boundaries(4, 6).clockMoves(moves);
            family.add("cancel-" + clock, builder -> Stateless.stream(builder, "in").process(() -> toggling(type).get()).to("out"))
                .boundaries(5).clockMoves(moves);
        }
        family.cases.forEach(it -> it.steps(14));
    }

    private static KStream<String, String> in(StreamsBuilder builder, DslStoreSuppliers stores) {
        var supplier = stores instanceof BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers
            ? Stores.inMemoryKeyValueStore("kept") : Stores.persistentKeyValueStore("kept");
        builder.addStateStore(Stores.keyValueStoreBuilder(supplier, Serdes.String(), Serdes.String()).withCachingEnabled());
        return Stateless.stream(builder, "in");
    }

    private static KeyValueStore<String, String> kept(ProcessorContext<String, String> context) {
        return context.getStateStore("kept");
    }

    /** Stores the value, and forwards the one before it. */
    private static void swap(ProcessorContext<String, String> context, Record<String, String> record) {
        if (record.key() != null) {
            String old = kept(context).get(record.key());
            if (record.value() != null || old != null) {
                kept(context).put(record.key(), "first");
                kept(context).put(record.key(), record.value());
            }
            context.forward(record.withValue(old));
        }
    }

    private static void ranges(ProcessorContext<String, String> context, Record<String, String> record) {
        swap(context, record);
        if (record.key() != null) {
            KeyValueStore<String, String> store = kept(context);
            String found = listed(store.all(), 9) + "/" + listed(store.range(record.key(), null), 2) + "/"
                + listed(store.range(null, record.key()), 9) + "/" + listed(store.range("aa", "c"), 9) + "/"
                + listed(store.range(record.key(), "b"), 9);
            context.forward(record.withValue(found));
        }
    }

    private static String listed(KeyValueIterator<String, String> entries, int limit) {
        StringBuilder text = new StringBuilder();
        try (entries) {
            for (int count = 0; count < limit && entries.hasNext(); count++) {
                var entry = entries.next();
                text.append(entry.key).append(entry.value);
            }
        }
        return text.toString();
    }

    private static void drain(ProcessorContext<String, String> context, long time) {
        try (var entries = kept(context).all()) {
            entries.forEachRemaining(entry -> {
                context.forward(new Record<>(entry.key, "drained" + entry.value, time));
                kept(context).delete(entry.key);
            });
        }
    }

    private static void headers(StreamsBuilder builder) {
        KStream<String, String> all = Stateless.stream(builder, "in");
        all.process(processor((context, record) -> {
            var last = record.headers().lastHeader("h");
            // The copy has its own headers, so that the other branch does not see the change.
            Record<String, String> copy = record.withHeaders(record.headers());
            copy.headers().remove("i").add("seen", last == null || last.value() == null ? "none".getBytes(StandardCharsets.UTF_8) : last.value());
            context.forward(copy);
        })).toTable(Named.as("latest"), Materialized.as("latest")).toStream().to("out");
        all.to("copy");
    }

    private static void describe(ProcessorContext<String, String> context, Record<String, String> record) {
        var from = context.recordMetadata().orElseThrow();
        context.forward(record.withValue(from.topic() + "," + from.partition() + "," + from.offset() + ","
            + context.currentStreamTimeMs() + "," + context.currentSystemTimeMs()));
    }

    private static void lookUp(ProcessorContext<String, String> context, Record<String, String> record) {
        TimestampedKeyValueStore<String, String> latest = context.getStateStore("latest");
        context.forward(record.withValue(ValueAndTimestamp.getValueOrNull(latest.get(record.key()))));
    }

    private static Cancellable tick(ProcessorContext<String, String> context, PunctuationType type, int interval) {
        return context.schedule(Duration.ofMillis(interval), type, time -> context.forward(new Record<>("tick", "" + interval, time)));
    }

    /** Each record with the key a starts the timer or cancels it. */
    private static ProcessorSupplier<String, String, String, String> toggling(PunctuationType type) {
        Cancellable[] timer = {null};
        return processor((context, record) -> {
            if ("a".equals(record.key()) && timer[0] == null) {
                timer[0] = tick(context, type, 5);
            } else if ("a".equals(record.key())) {
                timer[0].cancel();
                timer[0] = null;
            }
        });
    }
}
