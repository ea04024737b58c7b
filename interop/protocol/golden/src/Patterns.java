import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Matches texts with regular expressions as Kafka does: <code>Patterns IN OUT</code>.
 *
 * <p>The first line of the file has the texts, separated by tabs; a line that begins with <code>#</code> is kept. All others
 * have an expression and, after a tab each, the texts that it matches, or <code>refused</code>.
 */
final class Patterns {
    private static final String REFUSED = "refused";

    private Patterns() {
    }

    public static void main(String[] args) throws Exception {
        List<String> texts = null;
        List<String> out = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            if (line.startsWith("#")) {
                out.add(line);
            } else if (texts == null) {
                texts = List.of(line.split("\t"));
                out.add(line);
            } else {
                out.add(answered(line.split("\t", 2)[0], texts));
            }
        }
        Files.write(Path.of(args[1]), out);
    }

    private static String answered(String expression, List<String> texts) {
        StringBuilder line = new StringBuilder(expression);
        try {
            Pattern pattern = Pattern.compile(expression);
            texts.stream().filter(pattern::matches).forEach(text -> line.append('\t').append(text));
        } catch (PatternSyntaxException e) {
            line.append('\t').append(REFUSED);
        }
        return line.toString();
    }
}
