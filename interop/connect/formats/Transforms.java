// Generates cases for transforms, predicates and date patterns, and prints them with Java's results: Transforms SEED ROUNDS [SET].
// The set outbox has events of an outbox table, and the set iceberg is for the transforms of Apache Iceberg.
// The tests of crates/connect/transforms replay them. Lines, whose words have %XX for special bytes:
//
//   valid|invalid CLASS NAME=VALUE...      a new instance, or settings that are refused
//   in OFFSET TOPIC PARTITION TIME KEY VALUE (HEADER DATA)...      - is null; a record with an offset is a sink's
//   out refused|dropped|true|false, or the record without its offset, with = for an unchanged key or value
//
// Data is a schema or -, and a value. A schema is its type and attributes between commas (? optional, n name, v version, d doc,
// p parameter, = has a default), then its elements or its fields and ;, then the default. The first character of a value is its
// type. A struct is ( if it has the expected schema, or else S and its schema; then the values of its fields.

import java.math.*;
import java.nio.charset.StandardCharsets;
import java.text.*;
import java.util.*;
import java.util.Date;
import java.util.function.*;
import java.util.stream.*;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.components.Versioned;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

@SuppressWarnings({"unchecked", "rawtypes"})
public class Transforms {
    static final long DAY = 86_400_000L;
    static final String DATA = "org.apache.kafka.connect.data.";
    static final String[] NAMES = {"a", "b", "c", "id", "q", "name", "a.b", "Aa", "BB", "é x", "ts", "zip", "k1", "total"};
    static final String[] TYPES = {"int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string"};
    static final String[] TEXTS = {"", " ", "x", "true", "TRUE", "12", "-129", "+7", " 5", "1.5", "1e3", "2.5f", ".5", "1.", "NaN",
        "-Infinity", "inf", "40000", "9223372036854775807", "1e400", "1e39", "0.1d", "-0", "żółw 🐢", "1_0", "1e"};
    static final String[] TOPICS = {"orders", "db.public.t1", "db.public.t22", "a-b_c", "ab", "1st"};
    static final String[] REGEXES = {"(.*)", "(.*?)", "a|ab", "db\\.(\\w+)\\.(?<table>t)(\\d+)", "([^.]+)\\.([^.]+)\\.([^.]+)", "(x)?(.+)",
        "(?i)ORD(ERS)", "\\Qa-b\\E(_.)", "(?!orders)(.*)", "^(\\p{Alpha}*+).*$", "(", "(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)(.*)"};
    static final String[] TEMPLATES = {"$1", "x-$1", "$0.$1", "$2$1", "$11", "$10_$01", "${table}_$3", "\\$1\\\\", "all", "$", "a\\", "$9", "", "9é$1"};
    static final String[] FORMATS = {"yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "yyyyMMddHHmmss", "dd/MMM/yyyy:HH:mm:ss Z", "HH:mm",
        "EEE, d MMM yyyy h:mm a z", "YYYY-MM-dd", "yyyy-MM-dd HH:mm:ss.SSSSSS", "YYYY-'W'ww-u", "yyyy.DDD 'o''clock' kk"};
    static final String[] LITERALS = {"", "text", "null", "true", "false,", "1", "-200", "70000", "5000000000", "1.50", "2.0", "1e2", "1e39",
        "1e400", "12345678901234567890", "0.0", "+3", ".5", "-.5", "1,2", "12:30", "v1.2", "1.2.3", "2024-02-30", "2024-1-1 x", "10:11:12.130Z",
        "2024-01-15T10:00:00.000Z", "2024-01-15T10:00:00Z", "10\\:11\\:12.130Z", "[1, 2]", "[\"a b\", \"c, d\",\" \"]", "[true,false]", "[prod]",
        "{name}", "{\"a\": 1, \"b\": 2, \"a\": 3}", "{\"k\":\"v\"}", "[\"2024-01-01\"]", "[1.5]x", "\"quoted\"", "a:b", "0", "1e-50",
        "[1", "[1,300]", "[1,2.5]", "[[1],[2]]", "{\"a\":[1]}", "[1,null]", "{1:2 3:4}"};
    static Random random;
    /** Debezium's EventRouter and PartitionRouting refuse the records of a sink. */
    static boolean isOnlySource;
    /** Iceberg's transforms come with its sink. */
    static boolean isOnlySink;
    static final StringBuilder out = new StringBuilder();

    public static void main(String[] arguments) throws Exception {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        Locale.setDefault(Locale.US);
        random = new Random(Long.parseLong(arguments[0]));
        if (arguments.length > 2 && arguments[2].equals("iceberg")) {
            System.out.println("# Recorded by interop/connect/formats/Transforms.java from Iceberg 1.12.0.");
            isOnlySink = true;
            for (int round = Integer.parseInt(arguments[1]); round > 0; round--) icebergCases();
            System.out.print(out);
            return;
        }
        System.out.printf("# Recorded by interop/connect/formats/Transforms.java from Kafka %s and Debezium %s with Java %d.%n",
            ((Versioned) make("Filter")).version(), ((Versioned) make("ExtractNewRecordState")).version(),
            Runtime.version().feature());
        if (arguments.length > 2) {
            isOnlySource = true;
            for (int round = Integer.parseInt(arguments[1]); round > 0; round--) outboxCases(round);
            for (int i = 0; i < 8; i++) run("ReadToInsertEvent", outboxEvents());
            System.out.print(out);
            return;
        }
        for (int round = Integer.parseInt(arguments[1]); round > 0; round--) {
            fieldCases(round % 2 == 0 ? "$Key" : "$Value");
            otherCases();
            debeziumCases();
            for (int i = 0; i < 12; i++) dateCase();
            System.out.print(out);
            out.setLength(0);
        }
    }

    static boolean chance(int percent) { return random.nextInt(100) < percent; }
    @SafeVarargs static <T> T pick(T... choices) { return choices[random.nextInt(choices.length)]; }
    static String maybe(int percent, String value) { return chance(percent) ? value : null; }
    static String flag() { return pick(null, "true", "false"); }
    static String name() { return NAMES[random.nextInt(chance(75) ? 4 : NAMES.length)]; }
    static String path() { return chance(60) ? name() : pick("a.b", "a.a", "a.c", "b.a", "a.a.c", "`a.b`", "`a.b`.a", "a.`a.b`", "`a", "a.", "`a\\`.b`", "c.id"); }

    static String list(int most, Supplier<String> entry) {
        return Stream.generate(entry).limit(1 + random.nextInt(most)).collect(Collectors.joining(pick(",", ", "))) + (chance(2) ? "," : "");
    }

    static void fieldCases(String part) throws Exception {
        String defaults = "replace.null.with.default", syntax = "field.syntax.version", format = pick(FORMATS);
        Supplier<SchemaAndValue> rows = rows(Transforms::builder), simple = () -> data(complete(builder(0), true));
        run("Cast" + part, rows, "spec", list(3, () -> name() + pick(":", " : ") + (chance(3) ? "bytes" : pick(TYPES))), defaults, flag());
        for (int i = 0; i < 3; i++) run("Cast" + part, simple, "spec", chance(9) ? pick("", "INT8:", "a:b:c", "int8,a:int8") : pick(TYPES));
        run("ExtractField" + part, rows, "field", path(), syntax, pick(null, "V2", "v2"), defaults, flag());
        run("Flatten" + part, rows, "delimiter", pick(null, "_", ""));
        int count = 1 + random.nextInt(2);
        run("HeaderFrom" + part, rows, "fields", count == 1 ? name() : name() + "," + name(), "headers", count == 1 || chance(5) ? "h" : "h,g",
            "operation", pick("move", "copy"), defaults, flag());
        run("HoistField" + part, chance(50) ? rows : simple, "field", chance(5) ? "" : name());
        run("InsertField" + part, rows, "topic.field", maybe(40, pick("topic", "t!", "a")), "partition.field", maybe(40, pick("p?", "p!")),
            "offset.field", maybe(25, "offset"), "timestamp.field", maybe(40, pick("ts", "at!")), "static.field", maybe(50, pick("s", "s!", "q")),
            "static.value", maybe(90, pick(TEXTS)), defaults, flag());
        run("MaskField" + part, rows, "fields", list(3, Transforms::name), "replacement", maybe(50, pick(TEXTS)), defaults, flag());
        run("ReplaceField" + part, rows, "exclude", maybe(50, list(2, Transforms::name)), "include", maybe(30, list(4, Transforms::name)),
            "renames", maybe(70, list(3, () -> name() + ":" + pick(name(), "n", "m", "x y"))), defaults, flag());
        run("SetSchemaMetadata" + part, rows, "schema.name", maybe(70, "new.Name"), "schema.version", maybe(70, "7"), defaults, flag());
        for (String field : new String[] {name(), null}) {
            IntFunction<SchemaBuilder> times = depth -> chance(8) ? builder(0) : pick(SchemaBuilder.int64(), SchemaBuilder.string(),
                Timestamp.builder(), Time.builder(), org.apache.kafka.connect.data.Date.builder());
            texts = () -> changed(dateFormat(format).format(new Date(millis())));
            run("TimestampConverter" + part, field == null ? () -> data(complete(times.apply(0), true)) : rows(times), "field", field,
                "target.type", pick(format.contains("Y") ? "unix" : "string", "unix", "Date", "Time", "Timestamp"), "format", maybe(90, format),
                "unix.precision", pick(null, "seconds", "microseconds", "nanoseconds"), defaults, flag());
            texts = () -> pick(TEXTS);
        }
        run("ValueToKey", rows, "fields", list(pick(1, 3), Transforms::path), syntax, pick(null, "V2", "V2"), defaults, flag());
    }

    static void otherCases() throws Exception {
        Supplier<SchemaAndValue> small = () -> pick(SchemaAndValue.NULL, new SchemaAndValue(null, 1), new SchemaAndValue(Schema.OPTIONAL_INT8_SCHEMA, null));
        run("DropHeaders", small, "headers", list(2, () -> pick("h", "g", "x")));
        run("Filter", small);
        for (int i = 0; i < 3; i++) {
            run("InsertHeader", small, "header", "h", "value.literal", pick(LITERALS));
            run("RegexRouter", small, "regex", pick(REGEXES), "replacement", pick(TEMPLATES));
        }
        run("TimestampRouter", small, "topic.format", pick(null, "${timestamp}$1${topic}${timestamp}", "x"), "timestamp.format", maybe(70, pick(FORMATS)));
        run("predicates.HasHeaderKey", small, "name", pick("h", "g", "H", "h", ""));
        run("predicates.RecordIsTombstone", small);
        run("predicates.TopicNameMatches", small, "pattern", chance(5) ? "" : pick(REGEXES));
    }

    static void debeziumCases() throws Exception {
        Supplier<String> metadata = () -> pick("op", "table", "lsn", "source.ts_ms", "ts_ms", "op:OP", "source.lsn:at", "id", "transaction.id",
            "total_order", "before.a", "missing", "source.op", chance(30) ? pick("source", "no.x", "a:b:c") : "ts_us");
        for (int i = 0; i < 2; i++) {
            run("ExtractNewRecordState", events(), "delete.tombstone.handling.mode",
                pick(null, "drop", "tombstone", "rewrite", "REWRITE", "rewrite-with-tombstone", "delete-to-tombstone"),
                "route.by.field", maybe(20, pick("route", "route", name())), "add.fields", maybe(60, list(3, metadata)),
                "add.headers", maybe(50, list(3, metadata)), "add.fields.prefix", pick(null, "", "m_"), "add.headers.prefix", pick(null, ""),
                "replace.null.with.default", flag(), "drop.fields.header.name", maybe(40, pick("list", "list", "list", "h")),
                "drop.fields.from.key", flag(), "drop.fields.keep.schema.compatible", flag(), "drop.tombstones", maybe(9, "false"));
        }
        run(random.nextBoolean() ? "ByLogicalTableRouter" : "ToLogicalTopicRouter", events(), "topic.regex", chance(50) ? "(.*)" : pick(REGEXES),
            "topic.replacement", chance(50) ? pick("all", "$1_all", "1-é.$1", ".x") : pick(TEMPLATES), "key.enforce.uniqueness", flag(),
            "key.field.name", maybe(30, name()), "key.field.regex", maybe(30, pick(REGEXES)), "key.field.replacement", maybe(80, pick(TEMPLATES)),
            "schema.name.adjustment.mode", pick(null, "avro", "avro_unicode"));
    }

    static void outboxCases(int round) throws Exception {
        boolean expands = chance(60);
        run("outbox.EventRouter", outboxEvents(), "table.expand.json.payload", "" + expands, "table.field.event.key", maybe(20, "part"),
            "table.field.event.timestamp", maybe(50, "at"), "route.tombstone.on.empty.payload", pick(null, "true"),
            "table.fields.additional.placement", pick(null, "type:header", "type:envelope:kind, part:partition", "at:HEADER:t,id:envelope"),
            // With a version, Debezium keeps the schema of the first payload for all others.
            "table.field.event.schema.version", expands ? null : maybe(50, "part"), "table.op.invalid.behavior", pick(null, "error", "fatal"),
            "table.json.payload.null.behavior", maybe(50, "optional_bytes"), "table.json.payload.empty.array.behavior", maybe(50, "optional_string"),
            "route.topic.regex", maybe(20, "O(?<routedByValue>.*)"), "route.topic.replacement", maybe(30, "$1.events"));
        if (round % 3 != 0) return;
        run("partitions.PartitionRouting", outboxEvents(), "partition.topic.num", "7",
            "partition.payload.fields", pick("change.id", "change.at,source.connector", "change.type,change.missing"));
        run("ExtractChangedRecordState", outboxEvents(), "header.changed.name", "changed", "header.unchanged.name", maybe(50, "same"));
    }

    static Supplier<SchemaAndValue> outboxEvents() {
        Schema text = Schema.OPTIONAL_STRING_SCHEMA;
        Schema row = SchemaBuilder.struct().name("t.Value").optional().field("id", Schema.INT64_SCHEMA).field("aggregatetype", text)
            .field("aggregateid", text).field("type", SchemaBuilder.string().optional().defaultValue("none").build()).field("payload", text)
            .field("part", Schema.INT32_SCHEMA).field("at", SchemaBuilder.int64().optional().name("io.debezium.time.MicroTimestamp").build()).build();
        Schema source = SchemaBuilder.struct().field("connector", text).build();
        Schema envelope = SchemaBuilder.struct().name("t.Envelope").field("before", row).field("after", row).field("source", source)
            .field("op", text).field("ts_ms", Schema.INT64_SCHEMA).build();
        // Debezium names all envelopes after the first route.
        String route = pick("Order", "user");
        Supplier<Struct> rows = () -> new Struct(row).put("id", integer()).put("aggregatetype", route).put("aggregateid", maybe(80, "k"))
            .put("type", maybe(70, "Paid")).put("part", random.nextInt(3)).put("at", pick(null, 1_700_000_000_123_456L))
            .put("payload", chance(30) ? pick(null, " ", "text", "{", "{}", "{\"a\":[1,true]}") : pick("{\"z\":1,\"a\":5000000000,\"f\":1.50}",
                "{\"n\":null,\"e\":[],\"o\":{\"b\":true}}", "{\"l\":[{\"s\":\"x\"},null,{\"s\":\"y\"}],\"m\":[[1],[2,null]]}"));
        return () -> {
            if (chance(10)) return pick(SchemaAndValue.NULL, new SchemaAndValue(text, "heartbeat"));
            String op = pick("c", "c", "c", "r", "u", "d");
            return new SchemaAndValue(envelope, new Struct(envelope).put("op", op).put("ts_ms", 5L).put("before", op.matches("u|d") ? rows.get() : null)
                .put("after", op.equals("d") ? null : rows.get()).put("source", new Struct(source).put("connector", "postgresql")));
        };
    }

    static void icebergCases() throws Exception {
        Supplier<SchemaAndValue> rows = rows(depth -> builder(0));
        run("CopyValue", rows, "source.field", name(), "target.field", pick("copy", "copy", name()));
        run("KafkaMetadataTransform", rows, "field_name", maybe(50, pick("k", "a")), "nested", flag(),
            "external_field", maybe(40, pick("site,eu", "site,eu", "site", "a,b,c")));
        run("DebeziumTransform", changeEvents(), "cdc.target.pattern", maybe(50, pick("lake.{db}_{table}", "all", "")));
        run("DmsTransform", () -> {
            if (chance(15)) return rows.get();
            Map<String, Object> metadata = new HashMap<>(Map.of("operation", pick("load", "insert", "update", "delete"), "timestamp", "noon"));
            if (chance(90)) metadata.putAll(Map.of("schema-name", "shop", "table-name", "orders"));
            Object row = withoutSchema(value(struct(0, depth -> builder(0)).build(), false));
            return new SchemaAndValue(null, Map.of(chance(90) ? "data" : "control", row, "metadata", metadata));
        });
    }

    static Supplier<SchemaAndValue> changeEvents() {
        Schema row = struct(0, depth -> builder(0)).field("n", Schema.INT32_SCHEMA).name("t.Value").optional().build();
        SchemaBuilder source = SchemaBuilder.struct().field("db", Schema.STRING_SCHEMA).field("table", Schema.STRING_SCHEMA);
        if (chance(50)) source.field("schema", Schema.STRING_SCHEMA);
        Schema envelope = SchemaBuilder.struct().name("t.Envelope").field("before", row).field("after", row).field("source", source.build())
            .field("op", Schema.STRING_SCHEMA).field("ts_ms", Schema.INT64_SCHEMA).build();
        return () -> {
            if (chance(8)) return pick(SchemaAndValue.NULL, new SchemaAndValue(null, "heartbeat"));
            String op = pick("c", "r", "u", "u", "d", "d", "t");
            Struct event = ((Struct) value(envelope, false)).put("op", op).put("before", op.matches("u|d") ? value(row, false) : null)
                .put("after", op.matches("d|t") ? null : value(row, false));
            return chance(60) ? new SchemaAndValue(envelope, event) : new SchemaAndValue(null, withoutSchema(event));
        };
    }

    /** A class with its settings, of which those with null are left out, and a few records. */
    static void run(String name, Supplier<SchemaAndValue> data, String... pairs) throws Exception {
        Map<String, String> settings = new LinkedHashMap<>();
        for (int i = 0; i < pairs.length; i += 2) if (pairs[i + 1] != null) settings.put(pairs[i], pairs[i + 1]);
        String line = name + settings.entrySet().stream().map(it -> " " + it.getKey() + "=" + word(it.getValue())).collect(Collectors.joining());
        Configurable instance = make(name);
        try {
            instance.configure(settings);
        } catch (RuntimeException e) {
            out.append("invalid " + line + "\n");
            return;
        }
        out.append("valid " + line + "\n");
        boolean isDebezium = instance.getClass().getName().startsWith("io."), isKey = name.endsWith("$Key");
        // Debezium's router caches by schema alone, which in real events is named after the topic.
        String topic = pick(TOPICS);
        SchemaAndValue other = isDebezium || name.equals("DebeziumTransform") ? rows(depth -> builder(0)).get() : new SchemaAndValue(null, "k");
        for (int i = 0; i < 3; i++) {
            SchemaAndValue main = data.get();
            ConnectRecord record = record(isDebezium || chance(50) ? topic : pick(TOPICS), isKey ? main : other, isKey ? other : main, isDebezium);
            String key = data(record.keySchema(), record.key()), value = data(record.valueSchema(), record.value());
            String input = (record instanceof SinkRecord sink ? sink.kafkaOffset() : "-") + " " + text(record, null, null), result;
            try {
                Object answer = instance instanceof Predicate test ? test.test(record) : ((Transformation) instance).apply(record);
                result = answer instanceof ConnectRecord changed ? text(changed, key, value) : answer == null ? "dropped" : answer.toString();
            } catch (BeyondDate e) {
                continue;
            } catch (RuntimeException e) {
                result = "refused";
            }
            out.append("in " + input + "\nout " + result + "\n");
        }
    }

    static Configurable make(String name) throws Exception {
        String prefix = name.matches("Extract.*State|.*Logical.*|outbox.*|partitions.*") ? "io.debezium.transforms." : "org.apache.kafka.connect.transforms.";
        if (name.equals("ReadToInsertEvent")) prefix = "io.debezium.connector.mysql.transforms.";
        if (isOnlySink) prefix = "org.apache.iceberg.connect.transforms.";
        return (Configurable) Class.forName(prefix + name).getConstructor().newInstance();
    }

    static ConnectRecord record(String topic, SchemaAndValue key, SchemaAndValue value, boolean hasList) {
        Long time = chance(15) ? null : Math.abs(millis());
        ConnectRecord record = isOnlySink || !isOnlySource && chance(70)
            ? new SinkRecord(topic, 3, key.schema(), key.value(), value.schema(), value.value(), random.nextInt(99), time, TimestampType.CREATE_TIME)
            : new SourceRecord(null, null, topic, pick(null, 0), key.schema(), key.value(), value.schema(), value.value(), time);
        while (chance(25)) record.headers().addInt(pick("h", "g"), random.nextInt(9));
        if (hasList && chance(70)) record.headers().add("list", chance(10) ? pick(null, List.of()) : List.of(name(), name()), null);
        return record;
    }

    /** Mostly structs with one schema, so that cached schemas are used, or maps. */
    static Supplier<SchemaAndValue> rows(IntFunction<SchemaBuilder> fields) {
        Schema shared = complete(struct(2, fields), true);
        return () -> {
            if (chance(4)) return pick(SchemaAndValue.NULL, data(complete(builder(0), true)));
            if (chance(60)) return new SchemaAndValue(shared, value(shared, true));
            Schema schema = struct(2, fields).build();
            return chance(25) ? new SchemaAndValue(schema, value(schema, true)) : new SchemaAndValue(null, withoutSchema(value(schema, true)));
        };
    }

    static Supplier<SchemaAndValue> events() {
        Schema row = struct(0, depth -> builder(0)).field("route", complete(SchemaBuilder.string(), true)).name("t.Value").optional().build();
        Schema source = SchemaBuilder.struct().name("Source").field("table", Schema.STRING_SCHEMA).field("ts_ms", Schema.INT64_SCHEMA)
            .field("lsn", SchemaBuilder.int64().optional().doc("position").defaultValue(7L).build()).build();
        SchemaBuilder builder = SchemaBuilder.struct().name(chance(92) ? "t.Envelope" : "Heartbeat").version(2).field("before", row)
            .field("after", row).field("source", source).field("op", Schema.STRING_SCHEMA).field("ts_ms", Schema.OPTIONAL_INT64_SCHEMA);
        if (chance(85)) builder.field("transaction", SchemaBuilder.struct().optional().field("id", Schema.STRING_SCHEMA).build());
        Schema envelope = builder.build();
        return () -> {
            if (chance(12)) return pick(SchemaAndValue.NULL, new SchemaAndValue(envelope, null), new SchemaAndValue(null, Map.of("op", "c")));
            Struct event = ((Struct) value(envelope, false)).put("op", pick("c", "u", "d", "r"));
            return new SchemaAndValue(envelope, chance(35) ? event.put("after", null) : event);
        };
    }

    static SchemaAndValue data(Schema schema) {
        return new SchemaAndValue(chance(65) ? schema : null, value(schema, true));
    }

    static Object withoutSchema(Object value) {
        if (value instanceof List<?> list) return list.stream().map(Transforms::withoutSchema).collect(Collectors.toList());
        Map<Object, Object> map = new LinkedHashMap<>();
        if (value instanceof Struct struct) struct.schema().fields().forEach(it -> map.put(it.name(), withoutSchema(struct.getWithoutDefault(it.name()))));
        else if (value instanceof Map<?, ?> old) old.forEach((key, it) -> map.put(key, withoutSchema(it)));
        else return value;
        return map;
    }

    static SchemaBuilder struct(int depth, IntFunction<SchemaBuilder> fields) {
        SchemaBuilder struct = SchemaBuilder.struct();
        if (depth == 2 && chance(30)) struct.field("a", complete(struct(1, fields), true));
        for (int count = depth == 2 && chance(6) ? 60 : random.nextInt(depth == 2 ? 14 : 6); count > 0; count--) {
            String name = name();
            if (struct.field(name) == null) struct.field(name, complete(fields.apply(depth), true));
        }
        return struct;
    }

    static SchemaBuilder builder(int depth) {
        if (depth > 0 && chance(18)) return struct(depth - 1, Transforms::builder);
        if (depth > 0 && chance(5)) return SchemaBuilder.array(complete(builder(depth - 1), false));
        if (depth > 0 && chance(3)) return SchemaBuilder.map(pick(Schema.STRING_SCHEMA, Schema.INT32_SCHEMA), complete(builder(0), false));
        if (chance(14)) return pick(Decimal.builder(random.nextInt(12) - 2), Timestamp.builder(), Time.builder(), org.apache.kafka.connect.data.Date.builder());
        return chance(20) ? SchemaBuilder.string() : SchemaBuilder.type(Schema.Type.values()[random.nextInt(9)]);
    }

    /** Adds attributes. As from a converter, the default of a struct has the builder as its schema. */
    static Schema complete(SchemaBuilder builder, boolean mayHaveDefault) {
        if (chance(45)) builder.optional();
        if (builder.name() == null && chance(15)) builder.name("my.Type").version(pick(null, 3)).doc(pick(null, "a text"));
        if (chance(6)) builder.parameter("z", "1").parameter("k", "");
        boolean isStruct = builder.type() == Schema.Type.STRUCT;
        if (!mayHaveDefault || !chance(isStruct ? 12 : 25)) return builder.build();
        Object fallback = value(builder, false);
        // In Rust, a schema with NaN as a default differs from its copies.
        return value(fallback, builder, true).matches(".*(f7fc00000|d7ff8000000000000).*") ? builder.build() : builder.defaultValue(fallback).build();
    }

    static Supplier<String> texts = () -> pick(TEXTS);

    static long integer() {
        return chance(10) ? pick(Long.MIN_VALUE, Long.MAX_VALUE, 0L, 1L << 32) : random.nextLong() >> random.nextInt(64);
    }

    static long millis() {
        long millis = (long) (random.nextGaussian() * (chance(12) ? 4e13 : 1e12)) + 1_000_000_000_000L;
        if (chance(25)) millis = new GregorianCalendar(1990 + random.nextInt(60), 0, random.nextInt(14) - 6).getTimeInMillis() + pick(0L, DAY / 2, DAY - 1);
        return millis;
    }

    /** A number whose text is the same in Java 17 as in later versions. */
    static double fraction(boolean isFloat) {
        if (chance(15)) return pick(Double.NaN, Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY, -0.0, 0.0);
        BigDecimal exact = BigDecimal.valueOf(random.nextInt(200_000) - 100_000, random.nextInt(28) - 18);
        String text = isFloat ? Float.toString(exact.floatValue()) : Double.toString(exact.doubleValue());
        return new BigDecimal(text).compareTo(exact) != 0 ? fraction(isFloat) : isFloat ? exact.floatValue() : exact.doubleValue();
    }

    static Object value(Schema schema, boolean mayBeNull) {
        if (mayBeNull && schema.isOptional() && chance(25)) return null;
        switch (String.valueOf(schema.name())) {
            case DATA + "Decimal": return new BigDecimal(BigInteger.valueOf(integer()).shiftLeft(pick(0, 0, 20)), Integer.parseInt(schema.parameters().get("scale")));
            case DATA + "Date": return new Date(millis() / DAY * DAY);
            case DATA + "Time": return new Date(random.nextInt((int) DAY));
            case DATA + "Timestamp": return new Date(millis());
        }
        switch (schema.type()) {
            case INT8: return (byte) integer();
            case INT16: return (short) integer();
            case INT32: return (int) integer();
            case INT64: return chance(50) ? integer() : millis() / pick(1, 1000);
            case FLOAT32: return (float) fraction(true);
            case FLOAT64: return fraction(false);
            case BOOLEAN: return random.nextBoolean();
            case STRING: return texts.get();
            case BYTES: return pick(TEXTS).getBytes(StandardCharsets.UTF_8);
            case ARRAY: return Stream.generate(() -> value(schema.valueSchema(), true)).limit(random.nextInt(3)).collect(Collectors.toList());
            case MAP:
                Map<Object, Object> map = new LinkedHashMap<>();
                while (chance(60)) map.put(value(schema.keySchema(), false), value(schema.valueSchema(), true));
                return map;
            default:
                Struct struct = new Struct(schema);
                for (Field field : schema.fields()) {
                    if (field.schema().defaultValue() == null || chance(93)) struct.put(field, value(field.schema(), true));
                }
                return struct;
        }
    }

    static SimpleDateFormat dateFormat(String pattern) {
        SimpleDateFormat format = new SimpleDateFormat(pattern);
        format.set2DigitYearStart(new GregorianCalendar(1945, Calendar.JUNE, 15, 12, 0).getTime());
        return format;
    }

    /** Sometimes a text that is read leniently or not at all. */
    static String changed(String text) {
        if (chance(50)) text = text.replaceFirst("\\+0000|UTC|Z$", pick("+0530", "-08", "-08:00", "GMT", "gmt+1:30", "GMT-11:00", "+2400", "utc"));
        if (text.isEmpty() || chance(45)) return text;
        int at = random.nextInt(text.length());
        return chance(10) ? text.toLowerCase() : text.substring(0, at) + pick("", " ", "-", "0", "9", "7", "x") + text.substring(at + random.nextInt(2));
    }

    static void dateCase() {
        String pattern = chance(30) ? pick(FORMATS) : "";
        for (int count = pattern.isEmpty() ? 1 + random.nextInt(6) : 0; count > 0; count--) {
            char letter = chance(1) ? pick('Q', '\'') : "GyMdkHmsSEDFwWahKzZYuXLyMd".charAt(random.nextInt(26));
            pattern += String.valueOf(letter).repeat(pick(1, 2, 2, 3, 4)) + pick("", " ", " ", "-", ":", "'t'", "''");
        }
        String line = "SimpleDateFormat pattern=" + word(pattern) + "\n";
        try {
            dateFormat(pattern);
        } catch (IllegalArgumentException e) {
            out.append("invalid " + line);
            return;
        }
        out.append("valid " + line);
        for (int i = 0; i < 2; i++) {
            Date time = new Date(millis());
            String text = dateFormat(pattern).format(time), input = changed(text);
            boolean hasWeekYearBc = pattern.contains("Y") && time.getTime() / DAY < -719_150;
            if (!isInReformYear(time) && !hasWeekYearBc) out.append("in t" + time.getTime() + "\nout s" + word(text) + "\n");
            Date parsed = dateFormat(pattern).parse(input, new ParsePosition(0));
            // Java's arithmetic overflows with fields of many digits.
            if (parsed != null && (input.matches(".*\\d{7}.*") && !pattern.equals(FORMATS[2]) || isInReformYear(parsed))) continue;
            out.append("in s" + word(input) + "\nout " + (parsed == null ? "refused" : "t" + parsed.getTime()) + "\n");
        }
    }

    /** Java counts the weeks around 1582 in ways that Klamm does not follow. */
    static boolean isInReformYear(Date time) {
        return Math.abs(time.getTime() / DAY + 141_427) < 400;
    }

    /** A result that Connect's Date cannot hold. */
    static class BeyondDate extends RuntimeException {}

    static String word(String text) {
        StringBuilder word = new StringBuilder();
        for (byte b : text.getBytes(StandardCharsets.UTF_8)) word.append(b > ' ' && "%,=;".indexOf(b) < 0 ? "" + (char) b : String.format("%%%02x", b));
        return word.toString();
    }

    static String text(ConnectRecord<?> record, String oldKey, String oldValue) {
        String key = data(record.keySchema(), record.key()), value = data(record.valueSchema(), record.value());
        String text = String.join(" ", word(record.topic()), Objects.toString(record.kafkaPartition(), "-"), Objects.toString(record.timestamp(), "-"),
            key.equals(oldKey) ? "=" : key, value.equals(oldValue) ? "=" : value);
        for (Header header : record.headers()) text += " " + word(header.key()) + " " + data(header.schema(), header.value());
        return text;
    }

    static String data(Schema schema, Object value) {
        return (schema == null ? "-" : schema(schema, true)) + " " + value(value, schema, false);
    }

    static String schema(Schema schema, boolean withDefault) {
        Object fallback = withDefault ? schema.defaultValue() : null;
        StringBuilder text = new StringBuilder(schema.type().name()).append(schema.isOptional() ? ",?" : "");
        if (schema.name() != null) text.append(",n" + word(schema.name().replace(DATA, "~")));
        if (schema.version() != null) text.append(",v" + schema.version());
        if (schema.doc() != null) text.append(",d" + word(schema.doc()));
        if (schema.parameters() != null) schema.parameters().forEach((name, value) -> text.append(",p" + word(name) + "=" + word(value)));
        if (fallback != null) text.append(",=");
        if (schema.type() == Schema.Type.MAP) text.append(" " + schema(schema.keySchema(), true));
        if (schema.type() == Schema.Type.MAP || schema.type() == Schema.Type.ARRAY) text.append(" " + schema(schema.valueSchema(), true));
        if (schema.type() == Schema.Type.STRUCT) {
            schema.fields().forEach(field -> text.append(" " + word(field.name()) + " " + schema(field.schema(), true)));
            text.append(" ;");
        }
        return fallback == null ? text.toString() : text + " " + value(fallback, schema, true);
    }

    static String value(Object value, Schema expected, boolean isDefault) {
        if (value == null) return "_";
        if (value instanceof Float number) return "f" + Integer.toHexString(Float.floatToIntBits(number));
        if (value instanceof Double number) return "d" + Long.toHexString(Double.doubleToLongBits(number));
        if (value instanceof String text) return "s" + word(text);
        if (value instanceof byte[] bytes) return "x" + Base64.getEncoder().encodeToString(bytes);
        if (value instanceof Date date) {
            long days = date.getTime() / DAY;
            if (days != (int) days && (date.getTime() % DAY == 0 || Math.abs(date.getTime() / 2) > Long.MAX_VALUE / 2 - DAY)) throw new BeyondDate();
            return "t" + date.getTime();
        }
        Schema inner = expected != null && (value instanceof List || value instanceof Map) ? expected.valueSchema() : null;
        if (value instanceof List<?> list) return "[ " + list.stream().map(it -> value(it, inner, false) + " ").collect(Collectors.joining()) + "]";
        if (value instanceof Map<?, ?> map) {
            return "{ " + map.entrySet().stream().map(it -> value(it.getKey(), null, false) + " " + value(it.getValue(), inner, false) + " ")
                .collect(Collectors.joining()) + "}";
        }
        if (value instanceof Struct struct) {
            String own = schema(struct.schema(), false), text = isDefault || expected != null && schema(expected, false).equals(own) ? "(" : "S " + own;
            for (Field field : struct.schema().fields()) text += " " + value(struct.getWithoutDefault(field.name()), field.schema(), false);
            return text;
        }
        return Map.of(Boolean.class, "z", Byte.class, "b", Short.class, "h", Integer.class, "i", Long.class, "l", BigDecimal.class, "m")
            .get(value.getClass()) + value;
    }
}
