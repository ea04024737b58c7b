import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.*;

/** Unusual and damaged texts in JSON and in headers. Where a string holds bytes, it has a character for each. */
final class Texts {
    private static final String[] NUMBERS = {
        "0", "-0", "-0.0", "007", "-01.50", "1.0", "1e3", "1E-400", "-1e-400", "1e400", "0e99", "3.5e38", "127", "128", "-129", "32768",
        "86400000", "86400001", "2147483647", "2147483648", "-2147483649", "9223372036854775807", "9223372036854775808", "1e19",
        "-9223372036854775808", "123456789012345678901234567890", "16777217", "0.1", "1.9e2", "1e99999999999", "1.", ".5", "+1", "-", "1e",
        "0x10", "NaN", "-Infinity", "1.00000005960464477539062500001",
    };
    private static final String[] STRINGS = {
        "", "a", "QQ==", "QQ", "QUI=", "QUJD", " QUJD\\n QQ==QQ== ", "QQ=", "Q Q==", "Q===", "QUJ-", "QR==", "\\u00e9", "\\ud83d\\ude00",
        "\\ud83d", "\\ude00x", "\\/", "\\x", "\\u12", "\t", "\u00c3\u00a9", "\u00c0\u0080", "\u00ed\u00a0\u0080", "\u00f0\u009f\u0098\u0080",
        "\u00ff", "\u00e2\u0082", "schema", "payload", "type", "int8", "struct", "scale", "2", "org.apache.kafka.connect.data.Timestamp",
    };
    private static final String[] SEPARATE = {
        "", " ", "null", "nullx", "true,", "true1", "false]", "tru", "1 2", "1,", "{}x", "\"a\"b", "[1,]", "{\"a\":1,}", "{a:1}", "'a'",
        "/**/1", "\u00ef\u00bb\u00bf1", "\u00ef\u00bb\u00bf", "\0\0\0" + "1", "\0\0\0\0\1", "1\0", "\u000b1", "[1}", "{\"a\" 1}",
    };
    private static final String[] HEADER_PARTS = {
        "[", "]", "{", "}", ",", ",", ":", ":", "\"", "\"", " ", "\\", "\\\"", "\\:", "null", "true", "false", "a", "-", "T", "Z", "\u00e9",
        "\u0661\u0662", "\t",
    };
    private static final String[] TIMES = {
        "2024-02-29", "2023-02-29", "0001-01-01", "1582-10-10", "1500-99-99", "0000-00-00", "555-12-345", "1-2-3 abcd", "2024- 1--1",
        "12:34:56.789Z", "25:61:61.999Z", "12\\:34\\:56.789Z", "1:2:3.4Zabcde", "2024-02-29T12:34:56.789Z", "1582-10-14T99:00:00.000Z",
        "2024-02-29T12:34:56Z", "12:34:56", "2024-02-29T12:34:56.789+", "2024/02/29",
    };

    private final Generator random;

    Texts(Generator random) {
        this.random = random;
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    String json(int depth) {
        if (depth > 0 && random.oneIn(2)) {
            boolean isObject = random.oneIn(2);
            StringJoiner parts = new StringJoiner(random.oneIn(5) ? " ,\r\n" : ",", isObject ? "{" : "[", isObject ? "}" : "]");
            for (int left = random.below(random.oneIn(10) ? 30 : 4); left > 0; left--) {
                String name = random.oneIn(12) ? random.pick(STRINGS) : Integer.toString(random.below(60), 36);
                parts.add((isObject ? "\"" + name + "\":" : "") + (random.oneIn(2) ? random.integer() : json(depth - 1)));
            }
            return parts.toString();
        }
        return switch (random.below(6)) {
            case 0 -> random.pick("null", "true", "false");
            case 1, 2 -> number();
            default -> "\"" + random.pick(STRINGS) + "\"";
        };
    }

    private String number() {
        return random.oneIn(3) ? random.integer() + random.pick("", ".25", "e-7", "E+12", ".000") : random.pick(NUMBERS);
    }

    /** Texts at the limits of Jackson, and what is not a single value in UTF-8. */
    byte[] unusualJson(boolean mayBeLong) {
        int beyond = random.below(2);
        if (mayBeLong && random.oneIn(20)) {
            return bytes(random.pick("9".repeat(1000 + beyond), "[-0." + "9".repeat(999 + beyond) + "]", "{\"" + "a".repeat(50_000 + beyond) + "\":1}"));
        }
        if (random.oneIn(4)) {
            Charset charset = Charset.forName(random.pick("UTF-16", "UTF-16BE", "UTF-16LE", "UTF-32BE", "UTF-32LE", "x-UTF-16LE-BOM"));
            return Notation.line(random.oneIn(2) ? random.integer() : List.of(random.text())).getBytes(charset);
        }
        return bytes(random.pick(SEPARATE));
    }

    /** Replaces, drops, repeats and moves some values of valid JSON. */
    byte[] rearranged(byte[] json) {
        try {
            return bytes(rearranged(new ObjectMapper().readTree(json), 4 + json.length / 12));
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    private String rearranged(JsonNode node, int rarity) {
        if (random.oneIn(rarity)) return json(random.below(2));
        if (!node.isContainerNode()) return Notation.bytes(node.toString().getBytes(StandardCharsets.UTF_8));
        List<String> parts = new ArrayList<>();
        if (node.isArray()) node.forEach(element -> parts.add(rearranged(element, rarity)));
        node.properties().forEach(member -> {
            String name = Notation.bytes(Notation.line(member.getKey()).getBytes(StandardCharsets.UTF_8)) + ": ";
            if (random.oneIn(2 * rarity)) parts.add(name + json(1));
            if (!random.oneIn(2 * rarity)) parts.add(name + rearranged(member.getValue(), rarity));
        });
        if (node.isObject() && random.oneIn(3)) Collections.shuffle(parts, random.random);
        return (node.isArray() ? "[" : "{") + String.join(",", parts) + (node.isArray() ? "]" : "}");
    }

    /** Changes, removes or inserts a byte, or cuts off the end. */
    byte[] damaged(byte[] valid) {
        StringBuilder text = new StringBuilder(Notation.bytes(valid));
        int at = random.below(valid.length + 1);
        String other = String.valueOf(random.oneIn(3) ? (char) random.below(256) : "\"\\,:{}[] 0-.e".charAt(random.below(13)));
        switch (random.below(5)) {
            case 0 -> text.setLength(at);
            case 1 -> text.delete(at, at + 1);
            case 2 -> text.insert(at, other);
            default -> text.replace(at, at + 1, other);
        }
        return bytes(text.toString());
    }

    String header(int depth) {
        if (depth > 0 && random.oneIn(2)) {
            boolean isMap = random.oneIn(3);
            StringJoiner parts = new StringJoiner(random.oneIn(4) ? " , " : ",", isMap ? "{" : "[", isMap ? "}" : "]");
            int kind = random.below(6);
            for (int left = random.below(4); left > 0; left--) {
                parts.add((isMap ? headerScalar(kind) + ":" : "") + (random.oneIn(3) ? header(depth - 1) : headerScalar(kind)));
            }
            return parts.toString();
        }
        return headerScalar(random.below(7));
    }

    private String headerScalar(int kind) {
        return switch (kind) {
            case 0 -> number();
            case 1 -> String.valueOf(random.integer());
            case 2 -> random.pick(TIMES);
            case 3 -> "\"" + (random.oneIn(3) ? random.pick(TIMES) : random.text()) + "\"";
            case 4 -> random.pick("null", "true", " false ");
            case 5 -> String.format("%04d-%02d-%02d", random.below(2100), random.below(15), random.below(35));
            default -> {
                StringBuilder text = new StringBuilder();
                for (int left = random.below(7); left > 0; left--) text.append(random.oneIn(4) ? number() : random.pick(HEADER_PARTS));
                yield text.toString();
            }
        };
    }
}
