import com.fasterxml.jackson.core.io.NumberOutput;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.*;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Time;
import org.apache.kafka.connect.data.Timestamp;

/** Random schemas and values of Connect. */
class Generator {
    static final long DAY = 86_400_000;
    private static final String[] LETTERS = {
        "a", "b", "Z", "0", "7", " ", "_", "\"", "\\", "/", "\n", "\t", "\b", "\f", "\r", "\0", "\u001f", "\u007f", ":", ",", "[", "}",
        "\u00e9", "\u00ff", "\u20ac", "\u2028", "\ufeff", "\ufffd", "\ud83d\ude00", "a text of some length",
    };

    final Random random;

    Generator(long seed) {
        random = new Random(seed);
    }

    int below(int bound) {
        return random.nextInt(bound);
    }

    boolean oneIn(int count) {
        return below(count) == 0;
    }

    @SafeVarargs
    final <T> T pick(T... choices) {
        return choices[below(choices.length)];
    }

    String text() {
        StringBuilder text = new StringBuilder();
        for (int left = below(oneIn(8) ? 20 : 4); left > 0; left--) text.append(pick(LETTERS));
        return text.toString();
    }

    byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    long integer() {
        return oneIn(8) ? pick(0L, -1L, Long.MIN_VALUE, Long.MAX_VALUE, 1L << 31, 128L) : random.nextLong() >> below(64);
    }

    /** Only numbers that this JVM prints as JDK 19 and newer do. */
    double float64() {
        double number = switch (below(6)) {
            case 0 -> pick(0.0, -0.0, Double.NaN, 1 / 0.0, -1 / 0.0, Double.MAX_VALUE, 1e7, 9999999.0, 1e-3, 9.99e-4, 2e23, 100.0);
            case 1 -> Double.longBitsToDouble(random.nextLong() >>> (oneIn(4) ? 58 : 0));
            case 2 -> integer() / Math.pow(2, below(8));
            default -> Double.parseDouble(integer() + "e" + (below(30) - 20));
        };
        if (Double.isNaN(number)) return Double.NaN;
        return Double.toString(number).equals(NumberOutput.toString(number, true)) ? number : float64();
    }

    float float32() {
        float number = oneIn(3) ? Float.intBitsToFloat(random.nextInt() >>> (oneIn(4) ? 25 : 0)) : (float) float64();
        if (Float.isNaN(number)) return Float.NaN;
        return Float.toString(number).equals(NumberOutput.toString(number, true)) ? number : float32();
    }

    Schema schema(int depth) {
        SchemaBuilder builder = builder(depth);
        if (oneIn(3)) builder.optional();
        if (builder.name() == null && oneIn(6)) builder.name(schemaName());
        if (builder.version() == null && oneIn(10)) builder.version(below(5));
        if (oneIn(12)) builder.doc(text());
        for (int left = oneIn(10) ? 1 + below(3) : 0; left > 0; left--) builder.parameter(text(), text());
        Object fallback = builder.type() != Schema.Type.STRUCT && oneIn(6) ? present(builder) : null;
        // In Klamm, schemas that differ only in the sign of a zero are equal, and share an entry in a cache.
        if (fallback != null && !fallback.toString().matches("(?s).*-0\\.0(?![0-9]).*")) builder.defaultValue(fallback);
        return builder.build();
    }

    String schemaName() {
        return text();
    }

    String fieldName(int index) {
        return (char) ('a' + index) + (oneIn(5) ? text() : "");
    }

    SchemaBuilder builder(int depth) {
        return switch (below(depth > 0 ? 22 : 13)) {
            case 9 -> Decimal.builder(below(12) - 2);
            case 10 -> org.apache.kafka.connect.data.Date.builder();
            case 11 -> Time.builder();
            case 12 -> Timestamp.builder();
            case 13, 14 -> SchemaBuilder.array(schema(depth - 1));
            case 15, 16 -> SchemaBuilder.map(oneIn(2) ? Schema.STRING_SCHEMA : schema(depth - 1), schema(depth - 1));
            case 17, 18, 19, 20, 21 -> {
                SchemaBuilder struct = SchemaBuilder.struct();
                for (int index = 0, count = below(4); index < count; index++) struct.field(fieldName(index), schema(depth - 1));
                yield struct;
            }
            default -> SchemaBuilder.type(Schema.Type.values()[below(9)]);
        };
    }

    Object value(Schema schema) {
        return schema.isOptional() && oneIn(4) ? null : present(schema);
    }

    Object present(Schema schema) {
        return switch (String.valueOf(schema.name())) {
            case Decimal.LOGICAL_NAME -> new BigDecimal(new BigInteger(bytes(1 + below(oneIn(4) ? 24 : 4))), Integer.parseInt(schema.parameters().get("scale")));
            case org.apache.kafka.connect.data.Date.LOGICAL_NAME -> new Date((below(60_000) - 20_000) * DAY * (oneIn(6) ? 40 : 1));
            case Time.LOGICAL_NAME -> new Date(oneIn(8) ? pick(0L, DAY) : below((int) DAY));
            case Timestamp.LOGICAL_NAME -> new Date(random.nextLong() >> (15 + below(25)));
            default -> plain(schema);
        };
    }

    private Object plain(Schema schema) {
        return switch (schema.type()) {
            case INT8 -> (Object) (byte) integer();
            case INT16 -> (Object) (short) integer();
            case INT32 -> (Object) (int) integer();
            case INT64 -> (Object) integer();
            case FLOAT32 -> (Object) float32();
            case FLOAT64 -> (Object) float64();
            case BOOLEAN -> oneIn(2);
            case STRING -> text();
            case BYTES -> bytes(below(oneIn(20) ? 100 : 6));
            case ARRAY -> {
                List<Object> list = new ArrayList<>();
                for (int left = below(4); left > 0; left--) list.add(value(schema.valueSchema()));
                yield list;
            }
            case MAP -> map(schema);
            case STRUCT -> {
                Struct struct = new Struct(schema);
                for (Field field : schema.fields()) {
                    if (field.schema().defaultValue() == null || oneIn(2)) struct.put(field, value(field.schema()));
                }
                yield struct;
            }
        };
    }

    private Map<Object, Object> map(Schema schema) {
        Map<Object, Object> map = new LinkedHashMap<>();
        for (int left = below(schema.valueSchema().type().isPrimitive() && oneIn(10) ? 16 : 3); left > 0; left--) {
            Object key = value(schema.keySchema());
            // A null key can become the default, and so equal to another key.
            boolean isAlone = !Notation.hasKnownHash(key) || key == null && schema.keySchema().defaultValue() != null;
            if (isAlone) map.clear();
            map.put(key, value(schema.valueSchema()));
            if (isAlone) break;
        }
        return map;
    }

    /** Mostly a value that fits its schema. */
    SchemaAndValue data() {
        Schema schema = schema(below(4));
        return switch (below(14)) {
            case 0, 1 -> new SchemaAndValue(null, value(schema));
            case 2 -> new SchemaAndValue(schema, value(schema(below(2))));
            case 3 -> new SchemaAndValue(schema, oneIn(2) ? null : value(schema));
            default -> new SchemaAndValue(schema, value(schema));
        };
    }
}
