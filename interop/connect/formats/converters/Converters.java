import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.storage.HeaderConverter;

/**
 * Records what Kafka's converters do with random input: Converters SEED COUNT FILE. Each line of the file is a case in JSON:
 *
 * <ul>
 *   <li>class, settings: the converter
 *   <li>data: a schema and a value, if the case writes; bytes: what is written, or read
 *   <li>read: the schema and value from these bytes
 * </ul>
 *
 * A result is false if Java refuses the input. Lines with the member avro are those of AvroCases.
 */
public final class Converters {
    /** Java 17 needs minutes for the integer part of such a number. */
    private static final Pattern LARGE_EXPONENT = Pattern.compile("[0-9][eE][+-]?[0-9]{5,10}(?![0-9])");

    private final Map<List<Object>, HeaderConverter> converters = new HashMap<>();
    private final Generator random;
    private final Texts texts;
    private final boolean mayBeLong;
    private Map<String, Object> line;
    private HeaderConverter converter;

    private Converters(long seed, boolean mayBeLong) {
        this.random = new Generator(seed);
        this.texts = new Texts(random);
        this.mayBeLong = mayBeLong;
    }

    public static void main(String[] arguments) throws Exception {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        Locale.setDefault(Locale.US);
        int count = Integer.parseInt(arguments[1]);
        Converters cases = new Converters(Long.parseLong(arguments[0]), count > 5000);
        try (PrintWriter out = new PrintWriter(arguments[2], StandardCharsets.UTF_8)) {
            while (count > 0) {
                try {
                    out.println(Notation.line(cases.next()));
                    count--;
                } catch (Notation.NotComparable e) {
                    // Another case takes its place.
                }
            }
        }
    }

    private Map<String, Object> next() throws Exception {
        line = new LinkedHashMap<>();
        switch (random.below(20)) {
            case 0 -> line = AvroCases.next(random);
            case 1, 2 -> string();
            case 3, 4 -> binary();
            case 5, 6, 7, 8, 9, 10 -> header();
            case 11, 12, 13 -> jsonWithoutSchema();
            default -> json();
        }
        return line;
    }

    private void json() throws Exception {
        Map<String, String> settings = new TreeMap<>();
        if (random.oneIn(5)) settings.put("schemas.enable", "false");
        if (random.oneIn(3)) settings.put("decimal.format", "numeric");
        if (random.oneIn(3)) settings.put("replace.null.with.default", "false");
        if (random.oneIn(10)) settings.put("schemas.cache.size", "2");
        SchemaAndValue data = random.data();
        select("json.JsonConverter", settings);
        byte[] bytes = write(data);
        if (bytes == null) return;
        int change = random.below(8);
        if (change < 5) line.remove("data");
        if (change < 2 && data.schema() != null && !settings.containsKey("schemas.enable")) {
            select("json.JsonConverter", Map.of("schemas.enable", "false"));
            bytes = Objects.requireNonNullElse(write(data), new byte[0]);
            line.remove("data");
            settings.put("schema.content", ((JsonConverter) converter).asJsonSchema(data.schema()).toString());
            select("json.JsonConverter", settings);
        }
        read(change < 4 && bytes.length > 0 ? texts.rearranged(bytes) : change == 4 ? texts.damaged(bytes) : bytes);
    }

    private void jsonWithoutSchema() throws Exception {
        select("json.JsonConverter", Map.of("schemas.enable", String.valueOf(random.oneIn(20))));
        byte[] bytes = random.oneIn(4) ? texts.unusualJson(mayBeLong) : Texts.bytes(texts.json(2));
        read(random.oneIn(40) ? null : random.oneIn(5) && bytes.length < 1000 ? texts.damaged(bytes) : bytes);
    }

    private void header() throws Exception {
        select("storage.SimpleHeaderConverter", Map.of());
        if (random.oneIn(4)) {
            read(write(random.data()));
            return;
        }
        byte[] bytes = texts.header(random.below(3)).getBytes(StandardCharsets.UTF_8);
        read(random.oneIn(4) ? texts.damaged(bytes) : bytes);
    }

    private void string() throws Exception {
        String charset = random.pick("UTF-8", "utf8", "UTF-16", "UTF-16BE", "UTF-16LE", "US-ASCII", "ISO-8859-1", "latin1");
        select("storage.StringConverter", Map.of("converter.encoding", charset));
        if (random.oneIn(2)) {
            byte[] bytes = new byte[random.below(7)];
            for (int at = 0; at < bytes.length; at++) {
                bytes[at] = random.pick(0, 0x41, 0x80, 0xa0, 0xbf, 0xc2, 0xd8, 0xdc, 0xe0, 0xed, 0xf0, 0xf4, 0xfe, 0xff).byteValue();
            }
            read(bytes);
            return;
        }
        SchemaAndValue data = random.oneIn(2) ? new SchemaAndValue(Schema.STRING_SCHEMA, random.text()) : random.data();
        // Java prints the address of an array.
        if (String.valueOf(data.value()).contains("[B@")) throw new Notation.NotComparable();
        read(write(data));
    }

    private void binary() throws Exception {
        int kind = random.below(7);
        select("converters." + List.of("Short", "Integer", "Long", "Float", "Double", "Boolean", "ByteArray").get(kind) + "Converter", Map.of());
        Schema schema = converter.toConnectHeader("t", "h", null).schema();
        switch (random.below(3)) {
            case 0 -> read(kind == 5 && random.oneIn(2) ? new byte[] {(byte) random.below(3)} : random.bytes(random.pick(0, 1, 2, 4, 8, 9)));
            case 1 -> read(write(new SchemaAndValue(random.pick(schema, null, random.schema(0)), random.value(schema))));
            default -> write(random.data());
        }
    }

    private void select(String name, Map<String, String> settings) throws Exception {
        List<Object> key = List.of(name, Map.copyOf(settings));
        converter = converters.get(key);
        if (converter == null) {
            Map<String, String> all = new HashMap<>(settings);
            all.put("converter.type", "header");
            converter = (HeaderConverter) Class.forName("org.apache.kafka.connect." + name).getConstructor().newInstance();
            try {
                converter.configure(all);
            } catch (RuntimeException e) {
                throw new Notation.NotComparable();
            }
            if (!settings.containsKey("schema.content")) converters.put(key, converter);
        }
        line.put("class", name);
        line.put("settings", settings);
    }

    /** Returns null also if Java refuses the data. */
    private byte[] write(SchemaAndValue data) {
        line.put("data", Notation.data(data));
        try {
            byte[] bytes = converter.fromConnectHeader("t", "h", data.schema(), data.value());
            line.put("bytes", Notation.bytes(bytes));
            return bytes;
        } catch (RuntimeException e) {
            line.put("bytes", false);
            return null;
        }
    }

    private void read(byte[] bytes) {
        if (line.containsKey("data") && Boolean.FALSE.equals(line.get("bytes"))) return;
        if (bytes != null && LARGE_EXPONENT.matcher(Notation.bytes(bytes)).find()) throw new Notation.NotComparable();
        line.put("bytes", Notation.bytes(bytes));
        SchemaAndValue data;
        try {
            data = converter.toConnectHeader("t", "h", bytes);
        } catch (RuntimeException e) {
            line.put("read", false);
            return;
        }
        line.put("read", Notation.data(data));
    }
}
