// Topologies with aggregations by key, and with tables of topics and streams.

import java.util.Arrays;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;

final class Aggregates {
    static void register(Family family) {
        family.add("count", builder -> count(in(builder), "counts", "out"));
        family.add("count-rekeyed", builder -> count(rekeyed(in(builder)), "counts", "out"));
        family.add("count-twice", builder -> count(twice(in(builder)), "counts", "out"));
        family.add("reduce", builder -> reduce(twice(in(builder)), "sums").toStream().to("out"));
        // A null result deletes the key.
        family.add("aggregate", builder -> twice(in(builder)).groupByKey()
            .aggregate(() -> "i", (key, value, all) -> Stateless.number(value) % 5 == 0 ? null : all + value, Materialized.as("all"))
            .toStream().to("out"));
        family.add("unread", builder -> reduce(in(builder), "sums"));
        family.add("chain", builder -> count(reduce(twice(in(builder)), "sums").toStream(), "counts", "out"));
        family.add("chain-rekeyed", builder -> count(rekeyed(reduce(twice(in(builder)), "sums").toStream()), "counts", "out"));
        family.add("shared-repartition", builder -> both(rekeyed(in(builder)).repartition(Repartitioned.as("shared"))));
        family.add("own-repartitions", builder -> both(rekeyed(in(builder))));
        family.add("merged", builder -> count(in(builder).merge(rekeyed(Stateless.stream(builder, "other"))), "counts", "out"));
        family.add("timed", builder -> reduce(builder.stream("in", Consumed.with(Stateless.TIME)), "sums").toStream().to("out"));
        family.add("table", builder -> builder.table("in", Materialized.as("latest")).toStream().to("out"));
        family.add("table-from-source", builder -> builder.table("in", Materialized.as("latest")).toStream().to("out"))
            .setting("topology.optimization", "reuse.ktable.source.topics");
        family.add("table-timed", builder -> builder
            .table("in", Consumed.with((record, time) -> record.value() == null ? record.timestamp() : Stateless.TIME.extract(record, time)), Materialized.as("latest"))
            .toStream().to("out"));
        family.add("to-table", builder -> twice(in(builder)).toTable(Materialized.as("latest")).toStream().to("out"));
        family.add("to-table-rekeyed", builder -> rekeyed(in(builder)).toTable(Named.as("latest"), Materialized.as("latest")).toStream().to("out"));
        family.cases.forEach(it -> it.steps(12));
    }

    private static KStream<String, String> in(StreamsBuilder builder) {
        return Stateless.stream(builder, "in");
    }

    private static KStream<String, String> rekeyed(KStream<String, String> stream) {
        return stream.selectKey((key, value) -> Stateless.keyOf(value));
    }

    /** Java's driver commits after each input record, so only several updates by one record show what a cache does. */
    private static KStream<String, String> twice(KStream<String, String> stream) {
        return stream.flatMapValues(value -> Stateless.number(value) % 3 == 0
            ? Arrays.asList(value)
            : Arrays.asList(value, Stateless.number(value) % 4 == 0 ? null : value + "1"));
    }

    private static void count(KStream<String, String> stream, String store, String topic) {
        stream.groupByKey().count(Materialized.as(store)).toStream().to(topic, Produced.valueSerde(Serdes.Long()));
    }

    private static KTable<String, String> reduce(KStream<String, String> stream, String store) {
        return stream.groupByKey().reduce((sum, value) -> "" + (Stateless.number(sum) + Stateless.number(value)), Materialized.as(store));
    }

    private static void both(KStream<String, String> stream) {
        count(stream, "counts", "out");
        reduce(stream, "sums").toStream().to("other");
    }
}
