import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;

/** The settings with which a client connects. */
final class Login {
    static Map<String, Object> settings(Map<String, String> options) throws IOException {
        Properties file = new Properties();
        if (options.containsKey("config")) {
            try (var reader = Files.newBufferedReader(Path.of(options.get("config")))) {
                file.load(reader);
            }
        }
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", options.get("bootstrap")));
        file.forEach((name, value) -> settings.put(name.toString(), value));
        return settings;
    }

    static void connect(Map<String, String> options) throws Exception {
        try (Admin admin = Admin.create(settings(options))) {
            admin.listTopics().names().get();
        }
    }
}
