import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;

/** Schemas and values as JSON that keeps their types. crates/connect/converters/src/tests/notation.rs reads it. */
final class Notation {
    /** The result depends on the addresses of objects, or Rust's strings cannot hold it. The case is left out. */
    static final class NotComparable extends RuntimeException {}

    private static final ObjectMapper JSON = new ObjectMapper();

    static String line(Object json) {
        try {
            return JSON.writeValueAsString(json);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    /** A character for each byte. */
    static String bytes(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.ISO_8859_1);
    }

    static List<Object> data(SchemaAndValue data) {
        if (data == null) return Arrays.asList(null, null);
        return Arrays.asList(isComplete(data.schema()) ? schema(data.schema()) : null, value(data.schema(), data.value()));
    }

    /** Headers can have the schema of an array or a map without that of its elements. */
    private static boolean isComplete(Schema schema) {
        if (schema == null) return false;
        if (schema.type() == Schema.Type.MAP && !isComplete(schema.keySchema())) return false;
        return schema.type() != Schema.Type.MAP && schema.type() != Schema.Type.ARRAY || isComplete(schema.valueSchema());
    }

    static Object schema(Schema schema) {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("t", schema.type().name());
        switch (schema.type()) {
            case ARRAY -> json.put("of", List.of(schema(schema.valueSchema())));
            case MAP -> json.put("of", List.of(schema(schema.keySchema()), schema(schema.valueSchema())));
            case STRUCT -> {
                json.put("of", schema.fields().stream().map(field -> schema(field.schema())).toList());
                json.put("fields", schema.fields().stream().map(field -> name(field.name())).toList());
            }
            default -> {}
        }
        if (schema.isOptional()) json.put("o", true);
        if (schema.name() != null) json.put("name", name(schema.name()));
        if (schema.version() != null) json.put("v", schema.version());
        if (schema.doc() != null) json.put("doc", text(schema.doc()));
        if (schema.parameters() != null) {
            json.put("p", schema.parameters().entrySet().stream().map(it -> List.of(name(it.getKey()), text(it.getValue()))).toList());
        }
        if (schema.defaultValue() != null) json.put("default", value(schema, schema.defaultValue()));
        return json.size() == 1 ? schema.type().name() : json;
    }

    /** A scalar is a string whose first letter is its type; an array, a map or a struct is an array that begins with a letter. */
    static Object value(Schema schema, Object value) {
        if (value == null || value instanceof Boolean) return value;
        if (value instanceof Byte) return "b" + value;
        if (value instanceof Short) return "h" + value;
        if (value instanceof Integer) return "i" + value;
        if (value instanceof Long) return "l" + value;
        if (value instanceof Float number) return "f" + Integer.toHexString(Float.floatToRawIntBits(number));
        if (value instanceof Double number) return "d" + Long.toHexString(Double.doubleToRawLongBits(number));
        if (value instanceof String string) return "s" + text(string);
        if (value instanceof byte[] bytes) return "x" + bytes(bytes);
        if (value instanceof ByteBuffer buffer) return "x" + bytes(Utils.toArray(buffer));
        if (value instanceof BigDecimal) return "n" + value;
        if (value instanceof Date date) return time(schema == null ? "" : String.valueOf(schema.name()), date.getTime());
        return composite(schema, value);
    }

    private static String time(String name, long millis) {
        if (name.endsWith(".Date") && millis % Generator.DAY == 0) return "D" + millis / Generator.DAY;
        return (name.endsWith(".Time") && millis == (int) millis ? "T" : "S") + millis;
    }

    private static Object composite(Schema schema, Object value) {
        List<Object> json = new ArrayList<>();
        if (value instanceof List<?> list) {
            json.add("A");
            for (Object element : list) json.add(value(is(schema, Schema.Type.ARRAY) ? schema.valueSchema() : null, element));
        } else if (value instanceof Map<?, ?> map) {
            json.add("M");
            map.forEach((key, element) -> {
                if (map.size() > 1 && !(map instanceof LinkedHashMap) && !hasKnownHash(key)) throw new NotComparable();
                json.add(value(is(schema, Schema.Type.MAP) ? schema.keySchema() : null, key));
                json.add(value(is(schema, Schema.Type.MAP) ? schema.valueSchema() : null, element));
            });
        } else {
            Struct struct = (Struct) value;
            boolean isOfContext = is(schema, Schema.Type.STRUCT) && schema.fields().equals(struct.schema().fields());
            json.add("R");
            json.add(isOfContext && (schema.defaultValue() != null || schema.equals(struct.schema())) ? null : schema(struct.schema()));
            for (Field field : struct.schema().fields()) json.add(value(field.schema(), struct.getWithoutDefault(field.name())));
        }
        return json;
    }

    private static boolean is(Schema schema, Schema.Type type) {
        return schema != null && schema.type() == type;
    }

    static boolean hasKnownHash(Object key) {
        if (key instanceof List<?> list) return list.stream().allMatch(Notation::hasKnownHash);
        if (key instanceof Map<?, ?> map) return hasKnownHash(new ArrayList<>(map.keySet())) && hasKnownHash(new ArrayList<>(map.values()));
        if (key instanceof String string) return text(string).equals(string);
        return !(key instanceof byte[] || key instanceof ByteBuffer || key instanceof Struct || key instanceof BigDecimal);
    }

    /** Single surrogates become U+FFFD. */
    private static String text(String text) {
        StringBuilder valid = new StringBuilder();
        text.codePoints().forEach(code -> valid.appendCodePoint(code >= 0xd800 && code < 0xe000 ? 0xfffd : code));
        return valid.toString();
    }

    private static String name(String name) {
        if (!hasKnownHash(name)) throw new NotComparable();
        return name;
    }
}
