package adapter;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Decides for each invocation of a test whether it runs. JUnit finds this class through META-INF/services. */
public final class Selection implements ExecutionCondition {
    private static final String INVOCATION = "-invocation:#";
    /** The reason for each pattern of excluded.txt. */
    private static final Map<Pattern, String> EXCLUDED = new LinkedHashMap<>();
    private static List<String> only;

    static void load() throws IOException {
        for (String line : Files.readAllLines(Options.EXCLUDED)) {
            if (line.isBlank() || line.startsWith("#")) continue;
            String[] parts = line.split("\\s+", 2);
            if (parts.length < 2) throw new IOException(Options.EXCLUDED + ": no reason for " + line);
            if (Options.GSSAPI && parts[1].startsWith("Kerberos:")) continue;
            EXCLUDED.put(Pattern.compile(parts[0]), parts[1]);
        }
        if (Options.ONLY != null) only = Files.readAllLines(Path.of(Options.ONLY));
    }

    /** Whether some invocation of the method may run. The hash of its name decides its part, which is therefore stable. */
    static boolean includes(String type, String method) {
        String name = type + "#" + method;
        return Options.FILTER.matcher(name).find()
            && Math.floorMod(name.hashCode(), Options.PARTS) == Options.PART - 1
            && isRequested(type, name + "[");
    }

    private static boolean isRequested(String type, String prefix) {
        return only == null || only.contains(nameOfClass(type)) || only.stream().anyMatch(name -> name.startsWith(prefix));
    }

    /** package.Class#method[number of the invocation], which is the same in every run. */
    static String name(String type, String method, String uniqueId) {
        int at = uniqueId.lastIndexOf(INVOCATION);
        return type + "#" + method + "[" + (at < 0 ? "1]" : uniqueId.substring(at + INVOCATION.length()));
    }

    /** The name under which the failure of a whole class is reported. */
    static String nameOfClass(String type) {
        return type + "#[]";
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        return runs(context) ? ConditionEvaluationResult.enabled("") : ConditionEvaluationResult.disabled("");
    }

    private static boolean runs(ExtensionContext context) {
        if (context.getTestMethod().isEmpty()) return true;
        String type = context.getRequiredTestClass().getName();
        String method = context.getRequiredTestMethod().getName();
        if (!includes(type, method)) return false;
        // JUnit asks again for each invocation of a template.
        if (context.getUniqueId().matches(".*\\[test-template:[^/]*")) return true;
        String name = name(type, method, context.getUniqueId());
        if (!isRequested(type, name)) return false;
        for (var excluded : EXCLUDED.entrySet()) {
            if (!excluded.getKey().matcher(name).find()) continue;
            Results.write(Results.Verdict.CANNOT_RUN, name, 0, "excluded, " + excluded.getValue(), context.getDisplayName());
            return false;
        }
        if (Options.LIST) Results.write(Results.Verdict.LISTED, name, 0, "", context.getDisplayName());
        return !Options.LIST;
    }
}
