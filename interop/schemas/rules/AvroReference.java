import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/**
 * Reads lines with a writer's and a reader's schema, separated by a tab. For each it prints the verdict and the text of
 * the writer's schema, also separated by a tab.
 */
public final class AvroReference {
    public static void main(String[] arguments) throws IOException {
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null; ) {
            String[] texts = line.split("\t");
            Schema writer = parsed(texts[0]);
            String answer = verdict(writer, parsed(texts[1])) + "\t" + writer + "\n";
            System.out.write(answer.getBytes(StandardCharsets.UTF_8));
        }
        System.out.flush();
    }

    private static Schema parsed(String text) {
        try {
            return new Schema.Parser().parse(text);
        } catch (RuntimeException invalid) {
            return null;
        }
    }

    private static String verdict(Schema writer, Schema reader) {
        if (writer == null || reader == null) {
            return writer == null ? "invalid writer" : "invalid reader";
        }
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name().toLowerCase();
        } catch (AvroRuntimeException aliasesMatchSeveralFields) {
            return "incompatible";
        }
    }
}
