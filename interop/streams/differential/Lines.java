// Records as lines of text; README.md describes the format.

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Set;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;

final class Lines {
    /** Headers of dead letters whose values describe an exception of Java. */
    private static final Set<String> JAVA_ONLY = Set.of("__streams.errors.exception", "__streams.errors.message", "__streams.errors.stacktrace");

    static String record(String topic, byte[] key, byte[] value, long time, Headers headers) {
        StringBuilder line = new StringBuilder(topic + " " + text(key) + " " + text(value) + " " + time);
        for (Header header : headers) {
            line.append(' ').append(text(header.key().getBytes(StandardCharsets.UTF_8)));
            line.append('=').append(JAVA_ONLY.contains(header.key()) ? "?" : text(header.value()));
        }
        return line.toString();
    }

    static String text(byte[] bytes) {
        if (bytes == null || bytes.length == 0) {
            return bytes == null ? "~" : "^0";
        }
        StringBuilder text = new StringBuilder();
        for (int at = 0; at < bytes.length; ) {
            int zeros = 0;
            while (zeros < 9 && at + zeros < bytes.length && bytes[at + zeros] == 0) {
                zeros++;
            }
            byte next = bytes[at];
            if (zeros > 0) {
                text.append('^').append(zeros);
            } else if (next > ' ' && next < '~' && "%^=".indexOf(next) < 0 && (at == 0 || bytes[at - 1] != 0)) {
                text.append((char) next);
            } else {
                text.append('%').append(HexFormat.of().toHexDigits(next));
            }
            at += Math.max(1, zeros);
        }
        return text.toString();
    }
}
