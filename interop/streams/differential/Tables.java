// Topologies with tables and their joins.

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Joined;
import org.apache.kafka.streams.kstream.KGroupedTable;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.kstream.TableJoined;
import org.apache.kafka.streams.state.KeyValueStore;

final class Tables {
    /** Values that begin with a key of another table, or with `-` for none. Some are longer than a block of the hash. */
    private static final Case.Text REFERENCES = (random, topic, step) ->
        Case.oneOf("a", "a", "b", "c", "d", "-").next(random, topic, step)
            + (random.nextInt(3) == 0 ? "" : Integer.toString(step).repeat(random.nextInt(8) == 0 ? random.nextInt(40) : 1));

    static void register(Family family) {
        derived(family);
        regrouped(family);
        streamJoins(family);
        tableJoins(family);
        foreignJoins(family);
    }

    private static void derived(Family family) {
        family.add("filter", app -> write(table(app, "a").filter((key, value) -> isEven(value))));
        family.add("map", app -> write(table(app, "a").mapValues((key, value) -> key + value)));
        family.add("map-to-null", app -> write(table(app, "a").mapValues(value -> isEven(value) ? value + "!" : null)));
        family.add("stored", app -> write(table(app, "a")
            .mapValues(value -> isEven(value) ? value : null, store("mapped"))
            .filter((key, value) -> !key.equals("b") || value.length() == 1, store("filtered"))));
    }

    private static void regrouped(Family family) {
        family.add("regroup-count", app -> count(table(app, "a")));
        family.add("regroup-reduce", app -> write(table(app, "a")
            .groupBy((key, value) -> KeyValue.pair(value.substring(0, 1), value))
            .reduce((total, value) -> total + "+" + value, (total, value) -> total + "-" + value, store("total")))).values(REFERENCES);
        family.add("regroup-nulls", app -> write(table(app, "a")
            .groupBy((key, value) -> KeyValue.pair(reference(value), value.endsWith("3") ? null : key))
            .aggregate(() -> "<", (key, value, total) -> total + value,
                (key, value, total) -> total.length() == 2 ? null : total.replace(value, ""), store("members")))).values(REFERENCES);
        family.add("regroup-shared", app -> {
            KGroupedTable<String, String> groups = table(app, "a")
                .filter((key, value) -> !value.equals("1"))
                .groupBy((key, value) -> KeyValue.pair(parity(value), key), Grouped.as("groups"));
            groups.count(store("count")).toStream().mapValues(count -> count.toString()).to("counts");
            write(groups.reduce((total, key) -> total + key, (total, key) -> total.replace(key, ""), store("keys")));
        });
    }

    private static void streamJoins(Family family) {
        family.add("stream-join", app -> stream(app).join(table(app, "a"), Tables::pair).to("out"));
        family.add("stream-left-join", app -> stream(app).leftJoin(table(app, "a"), Tables::pair).to("out"));
        family.add("stream-rekeyed-joins", app -> {
            KTable<String, String> derived = table(app, "a").filter((key, value) -> !value.startsWith("d")).mapValues(value -> value + "!");
            KTable<String, String> other = table(app, "b");
            KStream<String, String> rekeyed = stream(app).filter((key, value) -> value != null).selectKey((key, value) -> reference(value));
            rekeyed.join(derived, Tables::pair, Joined.as("inner")).to("out");
            rekeyed.leftJoin(derived.outerJoin(other, Tables::pair), Tables::pair, Joined.as("left")).to("left-out");
        }).values(REFERENCES);
        family.add("global-joins", app -> {
            GlobalKTable<String, String> global = app.globalTable("g", store("g"));
            KStream<String, String> events = stream(app).filter((key, value) -> value != null);
            events.join(global, (key, value) -> reference(value), (String value, String found) -> pair(value, found)).to("out");
            events.selectKey((key, value) -> reference(value))
                .repartition(Repartitioned.as("moved"))
                .leftJoin(global, (key, value) -> key, (String value, String found) -> pair(value, found))
                .to("left-out");
        }).values(REFERENCES);
    }

    private static void tableJoins(Family family) {
        family.add("join", app -> write(table(app, "a").join(table(app, "b"), Tables::pair)));
        family.add("left-join", app -> write(table(app, "a").leftJoin(table(app, "b"), Tables::pair)));
        family.add("outer-join", app -> write(table(app, "a").outerJoin(table(app, "b"), Tables::pair)));
        family.add("join-stored", app -> count(table(app, "a").leftJoin(table(app, "b"), Tables::pair, store("joined"))));
        family.add("joins-regrouped", app -> count(table(app, "a")
            .outerJoin(table(app, "b").filter((key, value) -> isEven(value)), Tables::pair)
            .join(table(app, "c").leftJoin(table(app, "d"), Tables::pair), Tables::pair))).steps(30);
        family.add("self-left-join", app -> {
            KTable<String, String> table = table(app, "a");
            write(table.leftJoin(table.filter((key, value) -> isEven(value)), Tables::pair));
        });
    }

    private static void foreignJoins(Family family) {
        family.add("foreign-join", app ->
            write(table(app, "a").join(table(app, "b"), Tables::reference, Tables::pair, TableJoined.as("f")))).values(REFERENCES);
        family.add("foreign-left-join", app ->
            write(table(app, "a").leftJoin(table(app, "b"), Tables::reference, Tables::pair, TableJoined.as("f")))).values(REFERENCES);
        family.add("foreign-join-unnamed", app ->
            write(table(app, "a").join(table(app, "b"), Tables::reference, Tables::pair))).values(REFERENCES);
        family.add("foreign-joins-regrouped", app -> count(table(app, "a")
            .filter((key, value) -> !value.endsWith("3"))
            .join(table(app, "b").mapValues(value -> value + "!"), Tables::reference, (left, right) -> right + left, TableJoined.as("f"), store("ab"))
            .leftJoin(table(app, "c"), Tables::reference, Tables::pair, TableJoined.as("g"), store("abc")))).values(REFERENCES);
        family.add("foreign-self-join", app -> {
            KTable<String, String> table = table(app, "a");
            write(table.leftJoin(table, Tables::reference, Tables::pair, TableJoined.as("f"), store("joined")));
        }).values(REFERENCES);
    }

    private static <V> Materialized<String, V, KeyValueStore<Bytes, byte[]>> store(String name) {
        return Materialized.as(name);
    }

    private static KTable<String, String> table(StreamsBuilder app, String name) {
        return app.table(name, store(name));
    }

    private static KStream<String, String> stream(StreamsBuilder app) {
        return app.stream("events");
    }

    private static void write(KTable<String, String> table) {
        table.toStream().to("out");
    }

    private static void count(KTable<String, String> table) {
        write(table.groupBy((key, value) -> KeyValue.pair(parity(value), value)).count(store("count")).mapValues(count -> count.toString()));
    }

    private static boolean isEven(String value) {
        return value.chars().sum() % 2 == 0;
    }

    private static String parity(String value) {
        return isEven(value) ? "even" : "odd";
    }

    private static String reference(String value) {
        return value.startsWith("-") ? null : value.substring(0, 1);
    }

    private static String pair(String left, String right) {
        return left + "," + right;
    }
}
