// Topologies without stores.

import java.util.Collections;
import java.util.List;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Branched;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.TimestampExtractor;

final class Stateless {
    /** Seven times the value. */
    static final TimestampExtractor TIME = (record, partitionTime) -> 7L * number((String) record.value());

    static KStream<String, String> stream(StreamsBuilder builder, String topic) {
        return builder.stream(topic);
    }

    /** Null is 0. */
    static int number(String value) {
        return value == null ? 0 : Integer.parseInt(value);
    }

    /** One of three new keys, or null. */
    static String keyOf(String value) {
        return number(value) % 4 == 3 ? null : "k" + number(value) % 4;
    }

    static void register(Family family) {
        family.add("values", builder -> stream(builder, "in")
            .filter((key, value) -> number(value) % 5 != 1)
            .mapValues(value -> number(value) % 5 == 2 ? null : value)
            .filter((key, value) -> !"c".equals(key))
            .flatMapValues(value -> Collections.nCopies(1 + number(value) % 2, value))
            .mapValues((key, value) -> value == null ? key : value)
            .peek((key, value) -> {})
            .map((key, value) -> KeyValue.pair(value, key))
            .to("out")).keys(Case.oneOf("a", "b", "c", "", "ä €"));
        family.add("forks", Stateless::forks);
        family.add("branches", Stateless::branches);
        family.add("merge", builder -> stream(builder, "one").merge(stream(builder, "two")).merge(stream(builder, "three")).to("out"));
        family.add("dynamic", builder -> stream(builder, "in").to((key, value, context) -> "out-" + key + number(value) % 2));
        family.add("repartition", builder -> stream(builder, "in")
            .selectKey((key, value) -> keyOf(value))
            .repartition(Repartitioned.as("by-value"))
            .to("out"));
        family.add("repartition-twice", builder -> stream(builder, "in")
            .repartition(Repartitioned.<String, String>as("first").withNumberOfPartitions(1))
            .flatMapValues(value -> List.of("" + number(value), "" + (number(value) + 1)))
            .selectKey((key, value) -> keyOf(value))
            .repartition(Repartitioned.as("second-repartition"))
            .to("out"));
        family.add("repartitions-meet", Stateless::repartitionsMeet);
        family.add("numbering", Stateless::numbering).steps(10);
        family.add("time", builder -> builder.stream("in", Consumed.with(TIME)).repartition(Repartitioned.as("timed")).to("out"));
        family.add("cycle", builder -> stream(builder, "in").merge(stream(builder, "again"))
            .filter((key, value) -> number(value) > 0)
            .mapValues(value -> "" + number(value) / 3)
            .to("again"));
    }

    private static void forks(StreamsBuilder builder) {
        KStream<String, String> all = stream(builder, "in");
        KStream<String, String> first = all.mapValues(value -> "x" + number(value));
        KStream<String, String> second = all.mapValues(value -> "y" + number(value));
        second.to("out");
        all.to("out");
        all.foreach((key, value) -> {});
        first.merge(second).to("out");
        first.to("other");
    }

    private static void branches(StreamsBuilder builder) {
        var parts = stream(builder, "in").split(Named.as("is-"))
            .branch((key, value) -> number(value) % 2 == 0, Branched.as("even"))
            .branch((key, value) -> key == null, Branched.as("keyless"))
            .defaultBranch(Branched.as("other"));
        parts.get("is-keyless").to("keyless");
        parts.get("is-other").mapValues(value -> "odd" + value).merge(parts.get("is-even")).to("out");
    }

    /** Records with the same time wait in two inputs of one task. */
    private static void repartitionsMeet(StreamsBuilder builder) {
        KStream<String, String> all = stream(builder, "in");
        KStream<String, String> later = all.mapValues(value -> value);
        KStream<String, String> earlier = all.mapValues(value -> "x" + number(value)).repartition(Repartitioned.as("earlier"));
        KStream<String, String> first = later.filter((key, value) -> number(value) % 3 > 0).repartition(Repartitioned.as("later"));
        earlier.merge(first).to("out");
    }

    /** Subtopologies are numbered by their first node, also if a later operator unites two of them. */
    private static void numbering(StreamsBuilder builder) {
        KStream<String, String> z = stream(builder, "z");
        KStream<String, String> moved = z.repartition(Repartitioned.as("moved"));
        KStream<String, String> y = stream(builder, "y");
        KStream<String, String> x = stream(builder, "x");
        y.repartition(Repartitioned.as("again")).to("between");
        x.merge(moved).to("out");
        stream(builder, "between").to("last");
    }
}
